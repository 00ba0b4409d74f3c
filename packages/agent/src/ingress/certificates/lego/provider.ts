// SPDX-License-Identifier: MPL-2.0
// The settings of one of lego's DNS providers, and which of them the API may set. Pure.

import { AppError, installAdvice, Secret } from '#base';

/** Maximum size in characters of a DNS provider's credentials. Larger ones are rejected. */
const maxDnsCredentialsLength = 32 * 1024;

/** One of lego's DNS providers with its configuration. */
export interface DnsProvider {
  /** lego's code for it, such as `rfc2136`. */
  readonly code: string;
  readonly variables: readonly DnsVariable[];
  /** The `address:port` of the resolvers that find a zone's name servers. Empty for the system's. */
  readonly resolvers: readonly string[];
}

/** An environment variable of a DNS provider. */
interface DnsVariable {
  readonly name: string;
  readonly value: Secret;
  /** Its line in the credentials. Errors give that, since what looks like a name may be a misplaced secret. */
  readonly line: number;
}

/** The providers that run a command, or wait for a person. */
const deniedProviders = ['exec', 'manual'];
/** The variables that name a file on the server. It could be sent away, or name a command, as AWS's profiles can. */
const fileVariable = /_(FILE|PATH|LOCATION|EDGERC|CA_CERTIFICATE)$/i;

const invalid = (message: string): AppError => new AppError('invalid', message);

/** Parses a DNS provider's credentials: `NAME=value` lines, with optional quotes and `export`. @throws AppError `invalid` */
export function parseDnsCredentials(text: string): DnsVariable[] {
  if (text.length > maxDnsCredentialsLength)
    throw invalid(`the DNS credentials may have at most ${maxDnsCredentialsLength} characters`);
  return text.split('\n').flatMap((raw, at) => {
    const content = raw.trim();
    if (content === '' || content.startsWith('#')) return [];
    const [, name, given = ''] = /^(?:export +)?([A-Za-z]\w*) *= *([^\0]*)$/.exec(content) ?? [];
    if (name === undefined)
      throw invalid(`line ${at + 1} of the DNS credentials must have the form NAME=value`);
    return [{ name, value: new Secret(/^(["'])(.*)\1$/.exec(given)?.[2] ?? given), line: at + 1 }];
  });
}

/** Rejects a DNS provider that would run a command on the servers. @throws AppError `invalid` */
export function checkDnsProviderCode(code: string): void {
  if (!/^[a-z0-9][a-z0-9-]{0,63}$/.test(code))
    throw invalid('the DNS provider must be one of the codes that "lego dnshelp" lists, in lowercase');
  if (deniedProviders.includes(code))
    throw invalid(`the DNS provider "${code}" is not allowed on a server: use -dns-hook for your own code`);
}

/**
 * Rejects all variables but those that lego documents for the provider, so that none reaches the loader, another
 * provider or lego's own options, which include commands. @param help the output of `lego dnshelp -c <code>`
 */
export function checkDnsVariables({ code, variables }: DnsProvider, help: string): void {
  const documented = [...help.matchAll(/^[ \t]*- "(\w+)":/gm)].map(([, name = '']) => name);
  const allowed = documented.filter((name) => !fileVariable.test(name));
  for (const { name, line } of variables) {
    // lego still reads the former names of these, but no longer lists them.
    if (allowed.includes(name) || allowed.includes(name.replace(/^RFC2136_/, 'DNSUPDATE_'))) continue;
    const problem = fileVariable.test(name)
      ? 'names a file on the servers, which is not allowed'
      : `is no variable of the provider "${code}" in the installed lego. If lego's manual has it, ${installAdvice.lego}`;
    throw invalid(`line ${line} of the DNS credentials ${problem}. This lego accepts: ${allowed.join(', ')}`);
  }
}
