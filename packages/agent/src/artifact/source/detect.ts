// SPDX-License-Identifier: MPL-2.0
// Detects the getter for an artifact source, including shorthands such as `github.com/owner/repo` and `git@host:path`.

import { AppError } from '#base';

/** An artifact's `source` string split into download protocol (HTTP, Git or S3), URL, subdirectory and query. */
export interface DetectedSource {
  readonly getter: 'http' | 'git' | 's3';
  /** The URL without its query. */
  readonly address: string;
  /** The part after `//`. */
  readonly subdirectory: string;
  readonly query: string;
}

/** Sites whose addresses without a scheme are repositories. */
const gitSites = ['github.com', 'gitlab.com', 'bitbucket.org'];
const bySchemes: Readonly<Record<string, DetectedSource['getter']>> = {
  http: 'http',
  https: 'http',
  git: 'git',
  ssh: 'git',
  s3: 's3',
};
const forms = 'https://…, git::https://…, git::ssh://git@host/path, s3::https://host/bucket/key';

/** Removes credentials, query and fragment from an artifact URL, for use in messages. */
export function redactedSource(source: string): string {
  return source.replace(/\/\/[^/@\s]*@/, '//').replace(/[?#].*$/s, '');
}

/**
 * Splits an artifact's `source` string into URL, subdirectory and query, and detects whether to download it with HTTP,
 * Git or S3.
 * @throws AppError `unsupported` for an unknown scheme
 */
export function detectAddress(source: string): DetectedSource {
  const [, forced, rest = ''] = /^(?:([A-Za-z0-9]+)::)?(.*)$/s.exec(source) ?? [];
  const [whole = '', query = ''] = splitOnce(rest, '?');
  const full = withScheme(whole);
  const [address, subdirectory] = splitSubdirectory(full.address);
  const scheme = /^([a-z][a-z0-9+.-]*):\/\//i.exec(address)?.[1]?.toLowerCase() ?? '';
  const getter = getterOf(forced?.toLowerCase() ?? full.getter, { scheme, address, source });
  return { getter, address, subdirectory, query };
}

function getterOf(
  wanted: string | undefined,
  { scheme, address, source }: { readonly scheme: string; readonly address: string; readonly source: string },
): DetectedSource['getter'] {
  const known = bySchemes[scheme];
  const name = JSON.stringify(redactedSource(source));
  if (scheme === 'file' || source.startsWith('/') || source.startsWith('.') || wanted === 'file')
    throw new AppError(
      'unsupported',
      `artifact ${name} is a local file on the node: mount a host volume for it`,
    );
  if (wanted === 'gcs' || scheme === 'gs')
    throw new AppError(
      'unsupported',
      `artifact ${name}: Google's storage is read as s3::https://storage.googleapis.com/<bucket>/<key> with an HMAC key`,
    );
  if (wanted === 'hg')
    throw new AppError('unsupported', `artifact ${name}: Mercurial is not supported; publish an archive`);
  if (!known) throw new AppError('unsupported', `artifact ${name} can't be downloaded: use ${forms}`);
  if (wanted === 'git' || wanted === 's3') return wanted;
  if (wanted !== undefined && wanted !== 'http' && wanted !== 'https')
    throw new AppError('unsupported', `artifact ${name}: there is no "${wanted}::": use ${forms}`);
  // Downloading a repository's URL as a file would only return a web page.
  return known === 'http' && wanted === undefined && address.endsWith('.git') ? 'git' : known;
}

function withScheme(text: string): { readonly address: string; readonly getter?: DetectedSource['getter'] } {
  if (/^[a-z][a-z0-9+.-]*:\/\//i.test(text)) return { address: text };
  const scp = /^([^@/\s]+)@([^:/\s]+):\/?(.+)$/.exec(text);
  if (scp) return { address: `ssh://${scp[1]}@${scp[2]}/${scp[3]}`, getter: 'git' };
  const site = gitSites.find((name) => text.toLowerCase().startsWith(`${name}/`));
  if (site !== undefined) return { address: repository(text), getter: 'git' };
  if (/^[^/]*\.amazonaws\.com\//i.test(text)) return { address: `https://${text}`, getter: 's3' };
  return { address: text };
}

/** `github.com/owner/repo/dir` → `https://github.com/owner/repo.git//dir` */
function repository(text: string): string {
  const [before = '', subdirectory = ''] = splitOnce(text, '//');
  const [host, who, what, ...deeper] = before.split('/').filter((part) => part !== '');
  if (who === undefined || what === undefined)
    throw new AppError('invalid', `artifact ${JSON.stringify(text)}: write ${host}/<owner>/<repository>`);
  const inside = [...deeper, ...subdirectory.split('/')].filter((part) => part !== '').join('/');
  const url = `https://${host}/${who}/${what.replace(/\.git$/, '')}.git`;
  return inside === '' ? url : `${url}//${inside}`;
}

function splitSubdirectory(address: string): [string, string] {
  const start = address.indexOf('://') + 3;
  const at = start < 3 ? -1 : address.indexOf('//', start);
  return at < 0
    ? [address, '']
    : [address.slice(0, at), address.slice(at + 2).replace(/^\/+|(?<!\/)\/+$/g, '')];
}

function splitOnce(text: string, by: string): [string, string] {
  const at = text.indexOf(by);
  return at < 0 ? [text, ''] : [text.slice(0, at), text.slice(at + by.length)];
}
