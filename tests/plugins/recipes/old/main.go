// SPDX-License-Identifier: Apache-2.0

// Command old is an empty secrets engine whose source fits the SDK of Vault 1.9 as well as today's.
package main

import (
	"context"
	"os"

	"github.com/hashicorp/vault/api"
	"github.com/hashicorp/vault/sdk/framework"
	"github.com/hashicorp/vault/sdk/logical"
	"github.com/hashicorp/vault/sdk/plugin"
)

func factory(ctx context.Context, config *logical.BackendConfig) (logical.Backend, error) {
	backend := &framework.Backend{BackendType: logical.TypeLogical}
	return backend, backend.Setup(ctx, config)
}

func main() {
	if plugin.Serve(&plugin.ServeOpts{BackendFactoryFunc: factory, TLSProviderFunc: api.VaultPluginTLSProvider(nil)}) != nil {
		os.Exit(1)
	}
}
