// SPDX-License-Identifier: Apache-2.0

// kms-static serves OpenBao's static key wrapper as a seal plugin. The wrapper's module has no main package.
package main

import (
	"github.com/openbao/go-kms-wrapping/plugin/v2"
	wrapping "github.com/openbao/go-kms-wrapping/v2"
	"github.com/openbao/go-kms-wrapping/wrappers/static/v2"
)

func main() {
	plugin.Serve(&plugin.ServeOpts{WrapperFactoryFunc: func() wrapping.Wrapper { return static.NewWrapper() }})
}
