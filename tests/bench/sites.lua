-- SPDX-License-Identifier: Apache-2.0
-- kv v2 writes, for wrk with one thread. See sites.py.
-- Arguments: the body, the number of keys, which are written in turn, and the writes per second (0: no limit).
local ffi = require("ffi")
ffi.cdef [[
    struct timespec { long seconds, nanoseconds; };
    int clock_gettime(int clock, struct timespec *time);
]]
local CLOCK_MONOTONIC = 1
local time = ffi.new("struct timespec")
local sent = 0
local body, keys, rate, due_ms

function init(arguments)
    body, keys, rate = arguments[1], tonumber(arguments[2]), tonumber(arguments[3])
end

function delay()
    if rate == 0 then
        return 0
    end
    ffi.C.clock_gettime(CLOCK_MONOTONIC, time)
    local now_ms = tonumber(time.seconds) * 1000 + tonumber(time.nanoseconds) / 1e6
    due_ms = (due_ms or now_ms) + 1000 / rate
    return math.max(0, due_ms - now_ms)
end

function request()
    sent = sent + 1
    return wrk.format("POST", "/v1/kv/data/key-" .. sent % keys, nil, body)
end

function done(summary, _, _)
    io.write(string.format("%f\n", (summary.requests - summary.errors.status) / summary.duration * 1e6))
end
