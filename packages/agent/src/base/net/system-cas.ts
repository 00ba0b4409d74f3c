// SPDX-License-Identifier: MPL-2.0

/** Returns the CA certificates that Node bundles, and those that are installed on the machine, as PEM. */
export function systemCaCertificates(): string[] {
  // Loaded on demand, so that commands without TLS start faster.
  const tls = process.getBuiltinModule('node:tls');
  return [...new Set([...tls.getCACertificates('default'), ...tls.getCACertificates('system')])];
}
