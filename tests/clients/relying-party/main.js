// SPDX-License-Identifier: Apache-2.0
//
// A web application that logs people in with openid-client: main.js PORT ISSUER CLIENT_ID CLIENT_SECRET.
// /login takes further parameters of the authorization request. /callback shows what the library makes of the response.
'use strict';

const http = require('node:http');
const { Issuer, custom, generators } = require('openid-client');

async function main([port, issuer, id, secret]) {
  const origin = `http://127.0.0.1:${port}`, redirect = `${origin}/callback`;
  const client = new (await Issuer.discover(issuer)).Client({ client_id: id, client_secret: secret, redirect_uris: [redirect] });
  let checks;

  function loginUrl(parameters) {
    checks = { state: generators.state(), nonce: generators.nonce(), code_verifier: generators.codeVerifier() };
    const { state, nonce, code_verifier: verifier } = checks;
    if (parameters.max_age) checks.max_age = Number(parameters.max_age);
    return client.authorizationUrl({ state, nonce, code_challenge: generators.codeChallenge(verifier), code_challenge_method: 'S256', ...parameters });
  }

  async function outcome(request) {
    const tokens = await client.callback(redirect, client.callbackParams(request), checks);
    return `Welcome, ${(await client.userinfo(tokens)).sub}`;
  }

  client[custom.clock_tolerance] = 30; // seconds, for a slow machine
  http.createServer(async (request, response) => {
    const url = new URL(request.url, origin);
    if (url.pathname === '/login') return response.writeHead(302, { location: loginUrl(Object.fromEntries(url.searchParams)) }).end();
    const text = url.pathname === '/callback' ? await outcome(request).catch(error => `The application got: ${error.message}`) : '';
    return response.writeHead(200, { 'content-type': 'text/plain' }).end(text);
  }).listen(Number(port), '127.0.0.1');
}

main(process.argv.slice(2));
