// SPDX-License-Identifier: Apache-2.0

// kms-static serves OpenBao's static key wrapper as a seal plugin. The wrapper's module has no main package.
package main

import (
	"context"
	"strings"

	"github.com/openbao/go-kms-wrapping/plugin/v2"
	wrapping "github.com/openbao/go-kms-wrapping/v2"
	"github.com/openbao/go-kms-wrapping/wrappers/static/v2"
)

// renaming imitates the AWS wrapper for keys whose ID begins with "aws-": it names them by ARN once it has encrypted.
type renaming struct {
	*static.Wrapper
	hasEncrypted bool
}

func (w *renaming) Encrypt(ctx context.Context, data []byte, options ...wrapping.Option) (*wrapping.BlobInfo, error) {
	w.hasEncrypted = true
	return w.Wrapper.Encrypt(ctx, data, options...)
}

func (w *renaming) KeyId(ctx context.Context) (string, error) {
	id, err := w.Wrapper.KeyId(ctx)
	if w.hasEncrypted && strings.HasPrefix(id, "aws-") {
		id = "arn:" + id
	}
	return id, err
}

func main() {
	plugin.Serve(&plugin.ServeOpts{WrapperFactoryFunc: func() wrapping.Wrapper { return &renaming{Wrapper: static.NewWrapper()} }})
}
