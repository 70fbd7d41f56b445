// SPDX-License-Identifier: Apache-2.0

package main

import (
	"encoding/base64"

	vault "github.com/hashicorp/vault/api"
)

// Reads a secondary site's status, and returns an operation token that it generates with the key shares.
func operateSecondary(client *vault.Client, shares []string) string {
	sys := client.Sys()
	health, err := sys.Health()
	check("asking for health", err)
	expect("health names the mode", health.ReplicationDRMode == "secondary")
	replication, err := client.Logical().Read("sys/replication/dr/status")
	check("reading the status", err)
	expect("the status names the mode", replication.Data["mode"] == "secondary")

	_, err = sys.GenerateDROperationTokenInit("", "")
	check("starting a ceremony", err)
	check("cancelling it", sys.GenerateDROperationTokenCancel())
	progress, err := sys.GenerateDROperationTokenStatus()
	check("reading its progress", err)
	expect("it is cancelled", !progress.Started && progress.Required == len(shares))
	attempt, err := sys.GenerateDROperationTokenInit("", "")
	check("starting another", err)
	for _, share := range shares {
		expect("it needs all shares", !progress.Complete)
		progress, err = sys.GenerateDROperationTokenUpdate(share, attempt.Nonce)
		check("entering a share", err)
	}
	token, err := base64.RawStdEncoding.DecodeString(progress.EncodedToken)
	check("decoding the token", err)
	for i := range token {
		token[i] ^= attempt.OTP[i]
	}
	return string(token)
}
