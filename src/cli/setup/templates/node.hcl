api_addr     = "https://@host@:8200"
cluster_addr = "https://@host@:8201"

# Keep a retry_join for every other node: an empty node asks them all before it creates a cluster.
storage "raft" {
  path    = "/var/lib/coffer"
  node_id = "@id@"
}
