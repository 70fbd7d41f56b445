-- SPDX-License-Identifier: Apache-2.0
-- For wrk with one thread: sends requests for some seconds, waits for every response, and checks each. See burst.py.
-- Arguments: the seconds (0: send each request once), and a file of records "LENGTH\nBYTES": first the text that
-- a response must contain, then the requests.
local ffi = require("ffi")
ffi.cdef [[
    struct timespec { long seconds, nanoseconds; };
    int clock_gettime(int clock, struct timespec *time);
    int getpid(void);
    int kill(int pid, int signal);
]]
local CLOCK_MONOTONIC, SIGINT, FOREVER_MS = 1, 2, 3600 * 1000
local time = ffi.new("struct timespec")
local requests, at, sent, answered = {}, 0, 0, 0
local seconds, deadline, expected, worker

local function now()
    ffi.C.clock_gettime(CLOCK_MONOTONIC, time)
    return tonumber(time.seconds) + tonumber(time.nanoseconds) / 1e9
end

function setup(thread)
    worker = thread
end

function init(arguments)
    seconds = tonumber(arguments[1])
    local file = assert(io.open(arguments[2], "rb"))
    for length in file:lines() do
        requests[#requests + 1] = file:read(tonumber(length))
    end
    file:close()
    expected = table.remove(requests, 1)
end

local function is_over()
    deadline = deadline or now() + seconds
    return seconds == 0 and sent == #requests or seconds > 0 and now() > deadline
end

local function stop_if_answered()
    if answered == sent and is_over() then
        wrk.thread:stop()
        ffi.C.kill(ffi.C.getpid(), SIGINT) -- wrk's main thread sleeps until then
    end
end

-- Called once before each request.
function delay()
    if is_over() then
        stop_if_answered()
        return FOREVER_MS
    end
    sent = sent + 1
    return 0
end

function request()
    at = at % #requests + 1
    return requests[at]
end

function response(status, _, body)
    if status ~= 200 and status ~= 204 or not body:find(expected, 1, true) then
        failure = failure or status .. " " .. body:sub(1, 300)
    end
    answered = answered + 1
    stop_if_answered()
end

function done(summary)
    local errors = summary.errors
    local broken = errors.connect + errors.read + errors.write + errors.timeout
    io.write("\nresponses: ", summary.requests, "\n")
    if worker:get("failure") or broken > 0 then
        io.write("failure: ", worker:get("failure") or broken .. " connections broke", "\n")
    end
end
