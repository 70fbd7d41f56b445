# SPDX-License-Identifier: Apache-2.0
"""Groups within groups, in a namespace."""
from lib.client import Client
from lib.tenants import administrator


def test_a_subgroup_is_added_and_taken_out_in_a_namespace(root: Client, unique: str) -> None:
    admin = administrator(root, unique)
    entity = admin.write("identity/entity").ok(200).data["id"]
    inner = admin.write("identity/group", member_entity_ids=[entity]).ok(200).data["id"]
    outer = admin.write("identity/group").ok(200).data["id"]
    for members, inherited in ([inner], [outer]), ([], []):
        admin.write(f"identity/group/id/{outer}", member_group_ids=members).ok(204)
        assert admin.read(f"identity/entity/id/{entity}").data["inherited_group_ids"] == inherited
