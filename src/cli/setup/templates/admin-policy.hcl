path "*" {
  capabilities          = ["create", "read", "update", "patch", "delete", "list", "scan", "sudo", "subscribe"]
  subscribe_event_types = ["*"]
}

# The default policy has rules for these paths, which outrank "*".
path "sys/leases/lookup" { capabilities = ["list", "sudo"] }
path "identity/entity/id/{{identity.entity.id}}" { capabilities = ["update"] }
path "identity/entity/name/{{identity.entity.name}}" { capabilities = ["update"] }
