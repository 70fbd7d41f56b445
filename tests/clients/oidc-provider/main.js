// SPDX-License-Identifier: Apache-2.0
//
// An identity provider at a port, with one client: main.js PORT CLIENT, the latter in JSON. Anybody may log in by his name with any
// password. The login pages are the library's own.
'use strict';

const PERSON = { email: ['email'], groups: ['groups'] };

async function main([port, client]) {
  const { default: Provider } = await import('oidc-provider');
  const provider = new Provider(`http://127.0.0.1:${port}`, {
    clients: [JSON.parse(client)],
    claims: { openid: ['sub'], ...PERSON },
    scopes: ['openid', ...Object.keys(PERSON)],
    features: { deviceFlow: { enabled: true } },
    pkce: { methods: ['S256'], required: () => true },
    findAccount: (_, name) => ({
      accountId: name,
      claims: () => ({ sub: name, email: `${name}@example.com`, groups: ['staff', 'operators'] }),
    }),
  });
  provider.listen(Number(port), '127.0.0.1');
}

main(process.argv.slice(2));
