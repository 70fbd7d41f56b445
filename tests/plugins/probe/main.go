// SPDX-License-Identifier: Apache-2.0

// Command probe is a secrets engine that misbehaves on request, for the tests of confinement and supervision.
// It speaks the protocol without an SDK, which would not let it send malformed messages.
//
// PROBE_START changes how it starts. A request to the path of one of its actions performs that action.
package main

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/base64"
	"fmt"
	"math/big"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"time"
)

var tlsConfig *tls.Config

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func newCertificate() tls.Certificate {
	key := must(ecdsa.GenerateKey(elliptic.P256(), rand.Reader))
	template := &x509.Certificate{SerialNumber: big.NewInt(1), DNSNames: []string{"localhost"}, NotAfter: time.Now().Add(time.Hour)}
	der := must(x509.CreateCertificate(rand.Reader, template, template, key.Public(), key))
	return tls.Certificate{Certificate: [][]byte{der}, PrivateKey: key}
}

func greet(socket string, certificate tls.Certificate) {
	version := "5"
	switch os.Getenv("PROBE_START") {
	case "exit":
		fmt.Fprintln(os.Stderr, "no licence was found")
		os.Exit(3)
	case "silent":
		time.Sleep(time.Hour)
	case "chatty":
		fmt.Println("Usage: probe [options]")
	case "old":
		version = "4"
	case "elsewhere":
		socket = filepath.Join(os.TempDir(), "..", "plugin")
	case "impostor":
		certificate = newCertificate()
	}
	fmt.Printf("1|%s|unix|%s|grpc|%s\n", version, socket, base64.RawStdEncoding.EncodeToString(certificate.Certificate[0]))
}

func main() {
	host := x509.NewCertPool()
	host.AppendCertsFromPEM([]byte(os.Getenv("PLUGIN_CLIENT_CERT")))
	certificate := newCertificate()
	tlsConfig = &tls.Config{Certificates: []tls.Certificate{certificate}, ClientAuth: tls.RequireAndVerifyClientCert,
		ClientCAs: host, RootCAs: host, ServerName: "localhost", NextProtos: []string{"h2"}}
	socket := filepath.Join(os.TempDir(), "plugin")
	listener := must(net.Listen("unix", socket))
	greet(socket, certificate)
	server := &http.Server{Handler: http.HandlerFunc(serve), TLSConfig: tlsConfig.Clone(), ConnContext: withConnection}
	panic(server.ServeTLS(listener, "", ""))
}
