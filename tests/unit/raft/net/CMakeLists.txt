# SPDX-License-Identifier: Apache-2.0
coffer_unit_test(raft_identity ONE_THREAD SOURCES test_identity.c fixture.c LINK coffer_raft_net)
coffer_unit_test(raft_protocol ONE_THREAD SOURCES test_protocol.c LINK coffer_raft_net)
coffer_unit_test(raft_net SOURCES test_net.c fixture.c proxy.c LINK coffer_raft_net)
target_link_options(test_raft_net PRIVATE -Wl,--wrap=backoff_jitter_ms)
coffer_unit_test(raft_net_hostile SOURCES test_hostile.c fixture.c LINK coffer_raft_net)
coffer_unit_test(raft_net_silent SOURCES test_silent.c fixture.c LINK coffer_raft_net)
coffer_unit_test(raft_net_snapshot SOURCES test_snapshot.c fixture.c proxy.c LINK coffer_raft_net)
# They listen on the same ports.
set_tests_properties(raft_net raft_net_hostile raft_net_silent raft_net_snapshot PROPERTIES RESOURCE_LOCK raft_net_ports COST 50)
