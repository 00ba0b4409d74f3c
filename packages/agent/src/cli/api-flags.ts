// SPDX-License-Identifier: MPL-2.0
// The flags of every command that calls the API.

import type { FlagSpecs } from './flags.ts';

/** The "General Options" of every command that calls the API: address, region, namespace, token, TLS and color. */
export const apiFlags = {
  address: {
    kind: 'text',
    hint: 'addr',
    help: 'Address of the agent. Default: NOMAD_ADDR, then the context saved by "serai up", then http://127.0.0.1:4646.',
  },
  region: {
    kind: 'text',
    hint: 'region',
    help: "Region to send the request to. Default: NOMAD_REGION, then the agent's region.",
  },
  namespace: {
    kind: 'text',
    hint: 'namespace',
    help: 'Target namespace. Default: NOMAD_NAMESPACE, then that of the context, then "default".',
  },
  token: {
    kind: 'text',
    hint: 'token',
    help: 'Secret ID of an ACL token. Default: NOMAD_TOKEN, then the token of the saved context.',
  },
  'ca-cert': {
    kind: 'text',
    hint: 'path',
    help: 'PEM file with the CA certificates used to verify the agent. Default: NOMAD_CACERT.',
  },
  'ca-path': {
    kind: 'text',
    hint: 'path',
    help: 'Directory of PEM CA certificates. -ca-cert takes precedence. Default: NOMAD_CAPATH.',
  },
  'client-cert': {
    kind: 'text',
    hint: 'path',
    help: 'PEM client certificate for mTLS. Default: NOMAD_CLIENT_CERT.',
  },
  'client-key': {
    kind: 'text',
    hint: 'path',
    help: 'Unencrypted PEM private key of the client certificate. Default: NOMAD_CLIENT_KEY.',
  },
  'tls-server-name': {
    kind: 'text',
    hint: 'name',
    help: "Server name to verify in the agent's certificate, instead of the host in the address. Default: NOMAD_TLS_SERVER_NAME.",
  },
  'tls-skip-verify': {
    kind: 'bool',
    alias: 'insecure',
    help: "Do not verify the agent's certificate. Insecure: an impostor would receive your token. Also set by NOMAD_SKIP_VERIFY.",
  },
  'no-color': { kind: 'bool', help: 'Disable colored output. Also set by NOMAD_CLI_NO_COLOR or NO_COLOR.' },
  'force-color': {
    kind: 'bool',
    help: 'Use colored output even when it is not a terminal. Also set by NOMAD_CLI_FORCE_COLOR.',
  },
} satisfies FlagSpecs;

/** The name of one of the general options. */
export type ApiFlag = keyof typeof apiFlags;
