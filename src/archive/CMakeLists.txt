# SPDX-License-Identifier: Apache-2.0
# Snapshot files, Coffer's and others', and what is in the latter.
coffer_layer(coffer_archive SOURCES bolt.c compressed.c foreign_record.c snapshot_file.c snapshot_file_read.c tar.c LINK coffer_base PkgConfig::ZLIB)
