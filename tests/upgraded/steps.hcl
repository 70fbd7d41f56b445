# SPDX-License-Identifier: Apache-2.0
# The recordings' namespaces use a database and AWS on loopback.
namespace "*" {
  lend = ["loopback"]
}
