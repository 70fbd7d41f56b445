# SPDX-License-Identifier: Apache-2.0
# Values that run Coffer with Vault's Helm chart: three nodes with TLS and auto-unseal. docs/operating/kubernetes.md lists the
# prerequisites.
#
#   helm install coffer hashicorp/vault -f deploy/kubernetes/vault.yaml
fullnameOverride: coffer
global:
  tlsDisable: false
ui:
  publishNotReadyAddresses: false # as for the server's Services, if you enable this one
injector:
  enabled: false
server:
  image:
    repository: coffer # wherever you keep the image
    tag: "2.7.0"
  resources: # without requests, these pods are the first to be evicted; raise them with your data and load
    requests: {cpu: 100m, memory: 256Mi}
  # A stopping node hands over leadership and lets running requests finish.
  terminationGracePeriodSeconds: 90
  service:
    publishNotReadyAddresses: false # a pod on a lost machine keeps its "active" label
  extraPorts:
    - {name: metrics, containerPort: 8204} # for pod-monitor.yaml; no Service exposes it
  extraVolumes: # below /vault/userconfig
    - {type: secret, name: coffer-unseal, defaultMode: 288} # 0440, for the pod's fsGroup
  volumes: # the pod of "helm test" gets these too
    - {name: coffer-tls, secret: {secretName: coffer-tls}}
  volumeMounts:
    - {name: coffer-tls, mountPath: /vault/userconfig/coffer-tls, readOnly: true}
  extraEnvironmentVars: # for commands by "kubectl exec"
    VAULT_CACERT: /vault/userconfig/coffer-tls/ca.crt
  ha:
    enabled: true
    replicas: 3
    apiAddr: https://$(VAULT_K8S_POD_NAME).coffer-internal:8200
    raft:
      enabled: true
      setNodeId: true
      config: |
        ui                 = true
        request_forwarding = true # a redirect names a pod, which clients in other namespaces cannot resolve
        drain_time         = "5s" # for clients to leave a pod that is stopping
        listener "tcp" {
          address         = "[::]:8200"
          cluster_address = "[::]:8201"
          tls_cert_file   = "/vault/userconfig/coffer-tls/tls.crt"
          tls_key_file    = "/vault/userconfig/coffer-tls/tls.key"
          tls_auto_reload = true
        }
        listener "tcp" {
          address         = "[::]:8204"
          tls_cert_file   = "/vault/userconfig/coffer-tls/tls.crt"
          tls_key_file    = "/vault/userconfig/coffer-tls/tls.key"
          tls_auto_reload = true
          telemetry {
            unauthenticated_metrics_access = true
            metrics_only                   = true
          }
        }
        audit "file" "pod-log" {
          options {
            file_path = "stdout"
          }
        }
        storage "raft" {
          path = "/vault/data"
          retry_join {
            leader_api_addr     = "https://coffer-0.coffer-internal:8200"
            leader_ca_cert_file = "/vault/userconfig/coffer-tls/ca.crt"
          }
          retry_join {
            leader_api_addr     = "https://coffer-1.coffer-internal:8200"
            leader_ca_cert_file = "/vault/userconfig/coffer-tls/ca.crt"
          }
          retry_join {
            leader_api_addr     = "https://coffer-2.coffer-internal:8200"
            leader_ca_cert_file = "/vault/userconfig/coffer-tls/ca.crt"
          }
        }
        seal "static" {
          current_key_id = "1"
          current_key    = "file:///vault/userconfig/coffer-unseal/key"
        }
        # The services coffer-active and coffer-standby select pods by their labels.
        service_registration "kubernetes" {}
        # A pod's limit for locked memory cannot be raised from here. Where nodes have no swap, nothing is lost.
        disable_mlock = true
