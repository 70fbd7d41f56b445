# SPDX-License-Identifier: Apache-2.0
"""What happens to the files: crashes, flipped bits, a full disk."""
import concurrent.futures
import errno
import itertools
import os
import pathlib
import shutil
import threading
import time

import pytest

from lib.client import NoAnswer
from lib.process import wait_for
from lib.space import fill

pytestmark = pytest.mark.coffer_only


def fill_with_data(node):
    node.root.write("sys/mounts/kv", type="kv").ok(204)
    for number in range(40):
        node.root.write(f"kv/{number}", x=f"value-{number}").ok(204)


def data_files(node):
    """Each kind of file once: those that hold something."""
    return sorted(path for path in node.data_dir.rglob("*") if path.is_file() and path.name not in ("lock.mdb", "reserve") and path.stat().st_size)


def flip_bit(path, part):
    """Flips a bit of a byte that is in use, as far into the file as part says. Returns where."""
    data = bytearray(path.read_bytes())
    used = [position for position, byte in enumerate(data) if byte]
    position = used[int(len(used) * part)]
    data[position] ^= 0x10
    path.write_bytes(data)
    return position


def try_to_live(node):
    """How a node gets on with its files: ("refuses", log), ("answers an error", …) or ("is whole", …)."""
    node.log_file.unlink(missing_ok=True)
    node.launch()
    try:
        wait_for("it answers or ends", lambda: not node.process.is_running() or _answers(node), timeout=20)
        if not node.process.is_running():
            return "refuses"
        answer = None
        for share in node.keys.shares[:node.keys.threshold]:
            answer = node.api("PUT", "sys/unseal", key=share)
        if answer.status != 200:
            return "answers an error"
        wait_for("it is active or ends", lambda: not node.process.is_running() or node.health() == 200, timeout=10)
        if not node.process.is_running():
            return "refuses"
        return _read_all(node)
    finally:
        node.process.check()  # a crash is never the answer
        node.kill()


def _answers(node):
    try:
        return node.answers()
    except AssertionError:
        return None


def _read_all(node):
    whole = "is whole"
    for number in range(40):
        answer = node.root.read(f"kv/{number}")
        if answer.status >= 500:
            whole = "answers an error"
        else:
            assert answer.ok(200).data == {"x": f"value-{number}"}, "a wrong value was served"
    return whole


@pytest.mark.cve("N-077")
def test_a_flipped_bit_is_never_served_and_its_file_is_named(node, tmp_path):
    node.ready(2, 2)
    fill_with_data(node)
    node.stop()
    good = tmp_path / "good"
    shutil.copytree(node.data_dir, good)
    refused_by = {}
    for path in data_files(node):
        kind = path.relative_to(node.data_dir)
        for part in (0.0, 0.3, 0.6, 0.9):
            shutil.rmtree(node.data_dir)
            shutil.copytree(good, node.data_dir)
            position = flip_bit(path, part)
            verdict = try_to_live(node)
            refused_by.setdefault(kind, []).append((position, verdict))
            if verdict == "is whole" and f"{path} is damaged" in node.process.text():
                refused_by[kind][-1] = (position, "does without it")
            if verdict == "refuses":
                assert str(path) in node.process.text() or str(path.parent) in node.process.text(), \
                    f"bit flipped in {kind} at {position}; it refuses without saying so:\n{node.process.tail()}"
    print(refused_by)
    del refused_by[pathlib.Path("raft/applied")]  # it only saves asking the leader, and is not believed when damaged
    never = [str(kind) for kind, verdicts in refused_by.items() if all(verdict == "is whole" for _, verdict in verdicts)]
    assert not never, f"no flipped bit was noticed in: {never}"


@pytest.mark.parametrize("cut", [0, 1, 100, 4096])
def test_a_file_that_was_cut_short_is_refused_or_made_good_but_never_guessed(node, tmp_path, cut):
    node.ready(2, 2)
    fill_with_data(node)
    node.stop()
    good = tmp_path / "good"
    shutil.copytree(node.data_dir, good)
    for path in data_files(node):
        shutil.rmtree(node.data_dir)
        shutil.copytree(good, node.data_dir)
        with open(path, "r+b") as file:
            file.truncate(min(cut, path.stat().st_size - 1))
        verdict = try_to_live(node)
        assert verdict in ("refuses", "answers an error", "is whole"), path


def test_what_was_acknowledged_is_there_after_kill_9(node):
    node.ready()
    node.root.write("sys/mounts/kv", type="kv").ok(204)
    acknowledged = []
    stop = threading.Event()

    def write(writer):
        client, number = node.root, 0
        while not stop.is_set():
            name = f"{writer}-{number}"
            try:
                if client.write(f"kv/{name}", x=name).status == 204:
                    acknowledged.append(name)
            except NoAnswer:
                return
            number += 1
    for _ in range(5):
        stop.clear()
        threads = [threading.Thread(target=write, args=(writer,)) for writer in range(4)]
        for thread in threads:
            thread.start()
        wait_for("some writes", lambda goal=len(acknowledged) + 50: len(acknowledged) >= goal)
        node.kill()
        stop.set()
        for thread in threads:
            thread.join()
        node.start()
        node.unseal()
        node.wait_active()
    client = node.root
    lost = [name for name in acknowledged if client.read(f"kv/{name}").status != 200]
    assert not lost and len(acknowledged) >= 250


@pytest.mark.needs_root
def test_a_full_disk_acknowledges_nothing_and_room_brings_it_back(nodes, small_disk):
    node = nodes.node(data_dir=small_disk / "data")
    node.start()
    node.ready()
    node.root.write("sys/mounts/kv", type="kv").ok(204)
    acknowledged = []
    filler = small_disk / "filler"
    with open(filler, "wb", buffering=0) as file:
        try:
            while True:
                file.write(bytes(65536))
        except OSError:
            pass
    refused = None
    for number in range(400):
        answer = node.root.write(f"kv/{number}", x="y" * 20_000)
        if answer.status == 204:
            acknowledged.append(number)
        else:
            refused = answer
            break
    assert refused is not None and refused.refused(503).errors
    assert node.process.is_running(), node.process.tail()
    filler.unlink()
    wait_for("it recovers", lambda: node.health() == 200 and node.root.write("kv/after", x="1").status == 204, timeout=30)
    assert all(node.root.read(f"kv/{number}").status == 200 for number in acknowledged)


@pytest.mark.parametrize("code", [errno.EIO, errno.ENOSPC])
@pytest.mark.parametrize("path", ["raft/log/00000001.log", "state/data.mdb"])
def test_a_flush_that_failed_is_not_tried_again(nodes, path, code):
    """Nobody knows what the disk holds then: the process ends, says so, and all that was acknowledged is there."""
    node = nodes.node()
    faults = node.faults
    node.start()
    node.ready()
    node.root.write("sys/mounts/kv", type="kv").ok(204)
    node.root.write("kv/before", x="1").ok(204)
    faults.fail("sync", code, path)
    is_in_log = path.startswith("state")  # which is enough for a write to be acknowledged
    try:
        status = node.client(node.keys.root_token, timeout=10).write("kv/during", x="1").status
        assert status == 204 if is_in_log else status >= 500
    except NoAnswer:
        assert not is_in_log
    assert node.process.wait() == 1
    assert str((node.data_dir / path).parent) in node.process.tail(5) and "this node stops" in node.process.tail(5)
    faults.clear()
    node.start()
    node.unseal()
    node.wait_active()
    assert node.root.read("kv/before").ok(200).data == {"x": "1"}
    assert not is_in_log or node.root.read("kv/during").ok(200).data == {"x": "1"}


@pytest.mark.needs_root
def test_with_little_room_left_only_what_makes_the_store_grow_is_refused(nodes, small_disk):
    node = nodes.node(data_dir=small_disk / "data")
    node.start()
    root = node.ready().root
    root.write("sys/mounts/kv", type="kv").ok(204)
    for number in range(10):
        root.write(f"kv/{number}", x="y" * 1000).ok(204)
    token = root.write("auth/token/create", policies=["default"]).ok(200).auth["client_token"]

    def room():
        return root.read("sys/health").ok(200).json["disk_space"]
    assert room() == "enough"
    filler = fill(small_disk, 1 << 20)
    wait_for("it notices", lambda: room() == "low")
    for answer in (root.write("kv/new", x="1"), root.write("auth/token/create", policies=["default"]),
                   root.write("kv/1", x="y" * 100_000)):
        assert answer.status == 503 and "nearly full" in answer.errors[0]
    assert node.client(token).read("auth/token/lookup-self").status == 200
    root.write("kv/1", x="z" * 1000).ok(204)
    root.delete("kv/2").ok(204)
    root.write("auth/token/revoke", token=token).ok(204)
    assert node.client(token).read("auth/token/lookup-self").status == 403
    filler.unlink()
    wait_for("it notices", lambda: room() == "enough")
    root.write("kv/new", x="1").ok(204)


@pytest.mark.needs_root
def test_on_a_disk_that_others_filled_to_the_last_block_the_reserve_is_used_and_comes_back(nodes, small_disk):
    node = nodes.node(data_dir=small_disk / "data")
    node.start()
    root = node.ready().root
    root.write("sys/mounts/kv", type="kv").ok(204)
    for number in range(30):
        root.write(f"kv/{number}", x="y" * 20_000).ok(204)
    reserves = [node.data_dir / "state/reserve"]

    def whole():
        """Those that take up what they say."""
        return [path for path in reserves if path.exists() and path.stat().st_blocks * 512 >= path.stat().st_size > 0]
    wait_for("the reserves are there", lambda: whole() == reserves)
    size = reserves[0].stat().st_size
    filler = fill(small_disk, 0)
    # What was there may be changed as long as there is room in the files themselves, and then out of the reserve.
    numbers, answered = itertools.count(), []

    def is_given_up():
        answered.append(root.write(f"kv/{next(numbers) % 30}", x="z" * 20_000).status)
        return not any(path.exists() for path in reserves)
    wait_for("the reserves are given up", is_given_up, timeout=60)
    wait_for("the log says so", lambda: all(f"{path} was deleted to free disk space" in node.log_file.read_text() for path in reserves))
    assert {204} <= set(answered) <= {204, 500, 503}, answered
    wait_for("it can be deleted", lambda: root.delete("kv/0").status == 204, timeout=30)
    assert root.read("kv/0").status == 404
    wait_for("it refuses more", lambda: root.write(f"kv/new{next(numbers)}", x="1").status == 503)
    assert not any(path.exists() for path in reserves)
    filler.unlink()
    wait_for("the reserves are made again", lambda: whole() == reserves)
    assert reserves[0].stat().st_size == size
    wait_for("it writes", lambda: root.write("kv/b", x="1").status == 204)
    assert root.read("kv/1").ok(200).data["x"] in ("y" * 20_000, "z" * 20_000)


@pytest.mark.needs_root
def test_the_log_has_a_reserve_of_its_own_only_on_a_disk_of_its_own(nodes, small_disk):
    together, apart = nodes.node(), nodes.node()
    (apart.data_dir / "raft").mkdir(parents=True)
    (apart.data_dir / "raft/log").symlink_to(small_disk)
    for node in (together, apart):
        node.start()
        node.ready()
        wait_for("the state has its reserve", (node.data_dir / "state/reserve").exists)
    assert (small_disk / "reserve").exists() and not (together.data_dir / "raft/log/reserve").exists()


def fill_to_the_last_block(folder):
    """Where blocks are copied on write, room comes back for a while."""
    filler = folder / "filler"
    for _ in range(3):
        for size in (1 << 20, 4096):
            with open(filler, "ab", buffering=0) as file:
                try:
                    while True:
                        file.write(os.urandom(size))
                except OSError:
                    os.sync()
    return filler


@pytest.mark.needs_root
def test_where_blocks_are_copied_on_write_a_full_disk_ends_nothing_either(nodes, btrfs):
    node = nodes.node(data_dir=btrfs / "data")
    node.start()
    root = node.ready().root
    root.write("sys/mounts/kv", type="kv").ok(204)
    for number in range(30):
        root.write(f"kv/{number}", x="y" * 20_000).ok(204)
    wait_for("the reserves are there", lambda: (node.data_dir / "state/reserve").exists())
    filler = fill_to_the_last_block(btrfs)
    for number in range(30):
        assert root.read(f"kv/{number}").ok(200).data["x"] == "y" * 20_000
    wait_for("it can be deleted", lambda: root.delete("kv/0").status == 204, timeout=30)
    fill_to_the_last_block(btrfs)
    node.kill()
    node.start()
    node.unseal()
    node.wait_active()
    assert root.read("kv/1").ok(200).data["x"] == "y" * 20_000
    wait_for("it can be deleted", lambda: root.delete("kv/1").status == 204, timeout=30)
    filler.unlink()
    os.sync()
    wait_for("it writes", lambda: root.write("kv/new", x="1").status == 204)


@pytest.mark.needs_root
def test_a_node_on_a_full_btrfs_starts_again_and_again_after_its_reserve_is_spent(nodes, btrfs):
    """Each start of a single node writes a new term into the vote file."""
    node = nodes.node(data_dir=btrfs / "data")
    node.start()
    root = node.ready().root
    root.write("sys/mounts/kv", type="kv").ok(204)
    root.write("kv/a", x="1").ok(204)
    for _ in range(3):
        node.kill()
        (node.data_dir / "state/reserve").unlink(missing_ok=True)
        fill_to_the_last_block(btrfs)
        node.start()
        node.unseal()
        node.wait_active()
        assert root.read("kv/a").ok(200).data == {"x": "1"}


def test_a_server_starts_in_a_small_address_space(nodes):
    node = nodes.node()
    node.launcher = ["prlimit", f"--as={8 << 30}"]
    node.start()
    node.ready()
    node.root.write("sys/mounts/kv", type="kv").ok(204)
    snapshot = node.root.read("sys/storage/raft/snapshot").ok(200).raw
    node.root.request("POST", "sys/storage/raft/snapshot", raw=snapshot, headers={"Content-Type": "application/octet-stream"}).ok(204)


@pytest.mark.needs_root
def test_a_snapshot_leaves_so_much_room_that_the_server_goes_on_taking_secrets(nodes, small_disk):
    node = nodes.node(data_dir=small_disk / "data")
    node.start()
    root = node.ready().root
    root.write("sys/mounts/kv", type="kv").ok(204)
    for number in range(20):
        root.write(f"kv/{number}", x="y" * 100_000).ok(204)
    filler = fill(small_disk, 20 * 100_000 + (1 << 20))
    refused = root.read("sys/storage/raft/snapshot").refused(503)
    assert "a snapshot needs up to" in refused.errors[0]
    root.write("kv/new", x="1").ok(204)
    filler.unlink()
    root.read("sys/storage/raft/snapshot").ok(200)


def test_what_a_full_log_refuses_it_refuses_again_until_there_is_room_and_the_node_can_be_sealed(nodes):
    node = nodes.node(faults=True)
    node.start()
    node.ready()
    token = node.root.write("auth/token/create", policies=["default"], ttl="1h").ok(200).auth["client_token"]
    client = node.client(token, timeout=10)
    node.faults.fail("write", errno.ENOSPC, "raft/log/00000001.log")
    for _ in range(3):
        assert client.write("auth/token/renew-self").status == 503
    node.client(node.keys.root_token, timeout=10).write("sys/seal").ok(204)
    node.faults.clear()
    node.unseal()
    node.wait_active()
    wait_for("it can be renewed", lambda: client.write("auth/token/renew-self").status == 200)


@pytest.mark.needs_root
def test_an_init_that_was_cut_short_is_cleared_away_where_log_and_state_have_disks_of_their_own(nodes):
    node = nodes.node()
    disks = [node.data_dir / "state", node.data_dir / "raft" / "log"]
    for disk in disks:
        disk.mkdir(parents=True)
    mounted = " && ".join(f"mount -t tmpfs none {disk} && echo x >{disk}/left" for disk in disks)
    node.launcher = ["unshare", "--mount", "sh", "-c", f'{mounted} && exec "$@"', "sh"]
    (node.data_dir / "init-unfinished").touch()
    node.start()
    assert "Starting over" in node.process.text()
    node.ready()


def test_what_a_restore_left_for_want_of_room_is_cleared_away_once_there_is_some(nodes):
    node = nodes.node(faults=True)
    node.start()
    root = node.ready().root
    root.write("sys/mounts/kv", type="kv").ok(204)
    snapshot = root.read("sys/storage/raft/snapshot").ok(200).raw
    node.faults.fail("write", errno.ENOSPC, "raft/log/00000001.log")
    headers = {"Content-Type": "application/octet-stream"}
    assert root.request("POST", "sys/storage/raft/snapshot", raw=snapshot, headers=headers).status == 503
    node.faults.clear()
    wait_for("the log is written again", lambda: root.write("kv/a", x="1").status == 204)
    wait_for("a snapshot can be saved", lambda: root.read("sys/storage/raft/snapshot").status == 200)
    assert root.read("kv/a").ok(200).data == {"x": "1"}


def test_while_a_restores_end_hangs_for_want_of_room_nothing_is_served_of_either_state(nodes):
    node = nodes.node(faults=True)
    gate = node.folder / "gate"
    node.env["COFFER_FAILPOINTS"] = f"restore.end=hold:{gate}"
    node.start()
    root = node.ready().root
    root.write("sys/mounts/kv", type="kv").ok(204)
    root.write("kv/a", x="before").ok(204)
    snapshot = root.read("sys/storage/raft/snapshot").ok(200).raw
    root.write("kv/a", x="after").ok(204)
    gate.touch()
    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        restoring = pool.submit(node.client(node.keys.root_token, timeout=60).request, "POST",
                                "sys/storage/raft/snapshot", raw=snapshot, headers={"Content-Type": "application/octet-stream"})
        wait_for("it is about to end", lambda: root.read("kv/a").status == 503)
        node.faults.fail("write", errno.ENOSPC, "/state/")
        gate.unlink()
        for _ in range(30):
            time.sleep(0.1)
            assert root.read("kv/a").status == 503 and not restoring.done()
        node.faults.clear()
        restoring.result().ok(204)
    assert root.read("kv/a").ok(200).data == {"x": "before"}


def test_an_audit_log_that_cannot_be_written_does_not_keep_a_node_from_being_sealed(nodes):
    node = nodes.node(faults=True)
    node.start()
    node.ready()
    node.enable_audit()
    node.faults.fail("write", errno.ENOSPC, "audit.log")
    assert node.root.read("sys/mounts").status == 500
    node.root.write("sys/seal").ok(204)
    assert node.status()["sealed"] is True
    node.faults.clear()
    node.unseal()
    node.wait_active()
    node.root.read("sys/mounts").ok(200)


@pytest.mark.cve("N-098")
def test_the_data_directory_is_only_for_its_owner(node):
    node.ready()
    for path in node.data_dir.rglob("*"):
        assert path.stat().st_mode & 0o077 == 0, path


def test_the_states_file_gets_smaller_when_most_was_deleted_and_nothing_is_lost(node):
    node.ready()
    file = node.data_dir / "state" / "data.mdb"
    node.root.write("sys/mounts/kv", type="kv").ok(204)
    for number in range(40):
        node.root.write(f"kv/large/{number}", x="x" * (1 << 20)).ok(204)
    wait_for("the file has it all", lambda: file.stat().st_size > 40 << 20, timeout=30)
    grown = file.stat().st_size
    for number in range(39):
        node.root.delete(f"kv/large/{number}").ok(204)
    written = itertools.count()

    def has_shrunk():
        node.root.write("kv/counter", n=next(written)).ok(204)
        return file.stat().st_size < grown / 8

    wait_for("the file is smaller", has_shrunk, timeout=40)
    wait_for("the log says so", lambda: "the state file was rewritten" in node.log_file.read_text())
    node.kill()
    node.start()
    node.unseal()
    node.wait_active()
    assert node.root.read("kv/counter").ok().data == {"n": next(written) - 1}
    assert node.root.read("kv/large/39").ok().data == {"x": "x" * (1 << 20)}
    assert node.root.list("kv/large").ok().data["keys"] == ["39"]


@pytest.mark.parametrize("point", ["store.before_compacted", "store.after_compacted"])
def test_who_is_killed_while_the_states_file_is_written_anew_has_all_that_was_acknowledged(nodes, point):
    node = nodes.node(env={"COFFER_FAILPOINTS": f"store.compact_always=error,{point}=kill@5"})
    node.start()
    node.ready()
    node.root.write("sys/mounts/kv", type="kv").ok(204)
    client, acknowledged = node.root, []
    try:
        for number in itertools.count():
            client.write(f"kv/{number}", n=number).ok(204)
            acknowledged.append(number)
    except NoAnswer:
        pass
    wait_for("it is dead", lambda: not node.process.is_running())
    node.env = {}
    node.start()
    node.unseal()
    node.wait_active()
    assert len(acknowledged) > 20
    assert [number for number in acknowledged if node.root.read(f"kv/{number}").status != 200] == []
    assert not (node.data_dir / "state" / "compact").exists()


def test_damage_in_a_large_file_is_found_while_it_serves_and_refused_at_the_next_start(nodes):
    node = nodes.node(env={"COFFER_FAILPOINTS": "store.check_later=error"})
    node.start()
    node.ready()
    node.root.write("sys/mounts/kv", type="kv").ok(204)
    for number in range(50):
        node.root.write(f"kv/{number}", x="x" * 10_000).ok(204)
    node.restart()
    node.unseal()
    node.wait_active()
    assert node.root.read("kv/49").ok(200).data == {"x": "x" * 10_000}
    node.stop()
    file = node.data_dir / "state" / "data.mdb"
    pages = bytearray(file.read_bytes())
    for page in range(0, len(pages), 4096):
        if pages[page + 10] == 4:  # where a large record begins
            pages[page + 2000] ^= 1
    file.write_bytes(pages)
    node.log_file.unlink()
    node.launch()
    assert node.process.wait() == 1
    assert "is damaged: a record does not fit its checksum: this node stops" in node.process.text()
    node.log_file.unlink()
    node.launch()
    assert node.process.wait() == 1
    assert "this node stops" not in node.process.text() and "is damaged" in node.process.text()


def test_who_is_killed_while_the_state_is_moved_to_its_file_has_all_that_was_acknowledged(nodes):
    node = nodes.node(env={"COFFER_FAILPOINTS": "store.before_commit=kill@7"})  # of several in one move
    node.start()
    node.ready()
    client, acknowledged = node.root, []
    client.write("sys/mounts/kv", type="kv").ok(204)
    try:
        while node.process.is_running():
            for number in range(300):
                client.write(f"kv/{len(acknowledged)}", x=str(number)).ok(204)
                acknowledged.append(str(number))
            time.sleep(1)
    except NoAnswer:
        pass
    assert node.process.wait() == -9
    del node.env["COFFER_FAILPOINTS"]
    node.start()
    node.unseal()
    node.wait_active()
    assert [node.root.read(f"kv/{i}").ok(200).data["x"] for i in range(len(acknowledged))] == acknowledged


def test_while_much_is_written_the_state_is_moved_to_its_file_only_at_a_pause(node):
    def write():
        client.write("kv/busy", x="x" * 12_000).ok(204)
        time.sleep(0.02)
        return time.monotonic()
    client, state = node.ready().root, node.data_dir / "state" / "data.mdb"
    fill_with_data(node)
    time.sleep(1)  # the first list of members is moved at once
    before, times = state.stat().st_mtime_ns, [write()]
    while times[-1] < times[0] + 11:
        times.append(write())
    if len(times) < 300 or any(later - earlier > 0.4 for earlier, later in itertools.pairwise(times)):
        pytest.skip("this machine was too busy to write without a pause")
    assert state.stat().st_mtime_ns == before
    wait_for("it is moved", lambda: state.stat().st_mtime_ns != before)


def test_while_the_only_members_log_hangs_it_serves_reads_and_tells_a_writer_that_the_outcome_is_open(nodes, tmp_path):
    gate = tmp_path / "gate"
    node = nodes.node(env={"COFFER_FAILPOINTS": f"raft.before_append=hold:{gate}"})
    node.start()
    node.ready()
    fill_with_data(node)
    gate.touch()
    try:
        node.root.write("kv/late", x="1").refused(503)
        assert node.health() == 200 and node.root.read("kv/1").ok(200).data == {"x": "value-1"}
        node.root.read("kv/late").refused(404)
    finally:
        gate.unlink()
    wait_for("it has taken effect", lambda: node.root.read("kv/late").status == 200)


def test_a_log_that_has_lost_what_was_applied_is_refused(nodes, tmp_path):
    """As after a disk that says too early that it has written; here the server itself does."""
    log_gate, state_gate = tmp_path / "log-gate", tmp_path / "state-gate"
    slow = "raft.before_append=sleep:200"  # moves appends off the event loop, which a gate must not block
    gates = f"raft.after_append=hold:{log_gate},store.before_commit=hold:{state_gate}"
    node = nodes.node(env={"COFFER_FAILPOINTS": f"raft.disk_confirms_early=error,{slow},{gates}"})
    node.start()
    node.ready()
    log_gate.touch()
    state_gate.touch()
    node.root.write("sys/mounts/kv", type="kv").ok(204)
    wait_for("the log is no longer written", lambda: log_gate.stat().st_size == 1)
    for number in range(20):
        node.root.write(f"kv/{number}", x="1").ok(204)
    node.kill()
    del node.env["COFFER_FAILPOINTS"]
    node.launch()
    assert node.process.wait() == 1
    assert "the disk has lost data that it had confirmed" in node.log_file.read_text()
