# Runs once, when the cluster is created. Later changes to this file have no effect on it.
initialize "cluster" {
  request "secrets" {
    operation = "update"
    path      = "sys/mounts/secret"
    data      = { type = "kv", options = { version = "2" } }
  }
  request "userpass" {
    operation = "update"
    path      = "sys/auth/userpass"
    data      = { type = "userpass", config = { default_lease_ttl = "8h", max_lease_ttl = "24h" } }
  }
  request "administrator" {
    operation = "update"
    path      = "auth/userpass/users/@admin@"
    data      = { token_policies = ["admin"], password_hash = "@password_hash@" }
  }
  request "policy" {
    operation = "update"
    path      = "sys/policies/acl/admin"
    data = {
      policy = <<END
@policy@END
    }
  }
  request "snapshots" {
    operation = "update"
    path      = "sys/storage/raft/snapshot-auto/config/hourly"
    data      = { storage_type = "local", path_prefix = "/var/backups/coffer", interval = "1h", retain = 24, local_max_space = 10000000000 }
  }
}
