# SPDX-License-Identifier: Apache-2.0
"""Copies of a node's disk, as volume snapshots make them: restored later, or started beside the node."""
import shutil
import subprocess
import time

from lib.client import NoAnswer
from lib.node import Coffer, Node

from .world import SPARE, World

CATCHES_UP = "a node with an older disk catches up"
REFUSED = "a clone is refused"


def take(world: World, node: Node) -> Node:
    """Into the spare host's data directory."""
    copy = world.folder / SPARE / "data"
    shutil.rmtree(copy, ignore_errors=True)
    copy.parent.mkdir(exist_ok=True)
    with world.standing_still(node):
        subprocess.run(["cp", "-a", node.data_dir, copy], check=True)
    return node


def go_back(world: World, node: Node) -> None:
    """The node confirms more entries, and then comes back without them."""
    time.sleep(1)
    world.time_to_write()
    node.kill()
    for path in node.data_dir.iterdir():
        shutil.rmtree(path) if path.is_dir() else path.unlink()
    subprocess.run(["cp", "-a", f"{world.folder / SPARE / 'data'}/.", node.data_dir], check=True)
    world.mend()
    world.expect_caught_up(CATCHES_UP, node, 10)


def make_clone(world: World, node: Node) -> Node:
    take(world, node)
    clone = Coffer(world.folder / SPARE, world.authority, SPARE, host=world.network.addresses[SPARE],
                   launcher=world.network.launcher(SPARE), start=False)
    clone.name = node.name
    return clone


def stop_clone(_world: World, clone: Node) -> None:
    clone.kill()


def clone_is_refused(world: World, clone: Node) -> None:
    """Starts it. A node names it in its log, and the member keeps its address."""
    others = [node for node in world.nodes if node.name != clone.name]
    earlier = {node: len(node.process.text()) for node in others}
    clone.start()
    clone.unseal(world.cluster.keys)

    def logged(text: str) -> list[str]:
        return [node.name for node in others if text in node.process.text()[earlier[node]:]]
    world.expect(REFUSED, f"a node names the clone of {clone.name}", lambda: logged(f"two nodes have the key of {clone.name}"), 10)
    if addresses := [address for address in member_addresses(world) if clone.host in address]:
        world.violated(REFUSED, f"{clone.name} is listed at {addresses}")


def member_addresses(world: World) -> list[str]:
    try:
        return [member["address"] for member in world.cluster.members().values()]
    except (AssertionError, NoAnswer):
        return []  # leadership is moving
