// SPDX-License-Identifier: Apache-2.0

// Command authorized-keys is a database plugin that takes RSA keys, as Snowflake's does. Its database is the directory
// in the setting "folder": a user is a file with a public key or a password.
package main

import (
	"context"
	"crypto/rand"
	"errors"
	"os"
	"path/filepath"

	dbplugin "github.com/openbao/openbao/sdk/v2/database/dbplugin/v5"
)

type database struct{ folder string }

func (d *database) Initialize(_ context.Context, req dbplugin.InitializeRequest) (dbplugin.InitializeResponse, error) {
	d.folder, _ = req.Config["folder"].(string)
	response := dbplugin.InitializeResponse{Config: req.Config}
	if req.Config["passwords_only"] == nil {
		response.SetSupportedCredentialTypes([]dbplugin.CredentialType{dbplugin.CredentialTypePassword, dbplugin.CredentialTypeRSAPrivateKey})
	}
	return response, nil
}

func (d *database) NewUser(_ context.Context, req dbplugin.NewUserRequest) (dbplugin.NewUserResponse, error) {
	if req.CredentialType != dbplugin.CredentialTypeRSAPrivateKey || req.Password != "" {
		return dbplugin.NewUserResponse{}, errors.New("new users cannot have passwords")
	}
	name := rand.Text()
	return dbplugin.NewUserResponse{Username: name}, os.WriteFile(filepath.Join(d.folder, name), req.PublicKey, 0o600)
}

func (d *database) UpdateUser(_ context.Context, req dbplugin.UpdateUserRequest) (dbplugin.UpdateUserResponse, error) {
	file := filepath.Join(d.folder, req.Username)
	_, err := os.Stat(file)
	if err == nil && req.CredentialType == dbplugin.CredentialTypeRSAPrivateKey {
		err = os.WriteFile(file, req.PublicKey.NewPublicKey, 0o600)
	} else if err == nil && req.Password != nil {
		err = os.WriteFile(file, []byte(req.Password.NewPassword), 0o600)
	}
	return dbplugin.UpdateUserResponse{}, err
}

func (d *database) DeleteUser(_ context.Context, req dbplugin.DeleteUserRequest) (dbplugin.DeleteUserResponse, error) {
	return dbplugin.DeleteUserResponse{}, os.Remove(filepath.Join(d.folder, req.Username))
}

func (d *database) Type() (string, error) { return "authorized-keys", nil }

func (d *database) Close() error { return nil }

func main() {
	dbplugin.ServeMultiplex(func() (any, error) { return &database{}, nil })
}
