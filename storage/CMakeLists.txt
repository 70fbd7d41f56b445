# SPDX-License-Identifier: Apache-2.0
# lmdb: its files, checked before it is let at them; barrier: keys and encryption; state: what the log adds up to;
# txn: what a request reads and changes; snapshot: the state on its way to other nodes and files, and back.
# salvage: one state out of damaged files.
coffer_layer(coffer_storage
    SOURCES barrier/barrier.c barrier/barrier_keyring.c barrier/crypt.c barrier/crypto.c barrier/keyring.c
            barrier/realm.c barrier/shamir.c
            lmdb/check.c lmdb/cursor.c lmdb/guard.c lmdb/later.c lmdb/map.c lmdb/meta.c lmdb/online.c lmdb/open.c
            lmdb/page.c lmdb/direct_read.c lmdb/salvage.c
            salvage/losses.c salvage/merge.c
            snapshot/import.c snapshot/restore.c snapshot/snapshot.c snapshot/snapshot_read.c
            state/apply.c state/change.c state/compact.c state/env.c state/former.c state/move.c state/position.c
            state/damage.c state/dir_watch.c state/lookup.c state/scrub.c state/slice.c
            state/scan.c state/store.c state/memtable.c state/version.c state/view.c
            txn/basis.c txn/entry.c txn/idmap.c txn/kept.c txn/leaves.c txn/names.c txn/path.c txn/path_keys.c txn/txn.c txn/txn_clear.c txn/txn_seal.c
            txn/name_cache.c txn/name_index.c txn/txn_event.c txn/txn_tree.c txn/txn_write.c txn/window.c
    LINK coffer_base lmdb)
