// SPDX-License-Identifier: MPL-2.0
// Checks out the newest commit of a branch for a Git source, without history or submodules, and verifies its signature.

import { mkdir, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { AppError, type Clock, mustRunProgram } from '#base';
import {
  type BranchCheckout,
  type FetchRequest,
  fetchCommitName,
  fetchResultName,
  fetchScratchName,
  fetchSubjectName,
} from '../protocol.ts';
import { parseArtifactSource } from '../source/artifact-source.ts';
import { DownloadBudget } from './budget.ts';
import { checkGitAuthority, checkRepositorySize, runGit, watchRepositorySize } from './git.ts';
import { gitEnvironment } from './git-environment.ts';

/** Maximum length in characters of a commit's subject in a Git source's history. The rest is dropped. */
const maxSubjectLength = 100;

const pgpKey = /-----BEGIN PGP PUBLIC KEY BLOCK-----.*?-----END PGP PUBLIC KEY BLOCK-----/gs;
const credentialHelper = `!f() { printf 'username=%s\\npassword=%s\\n' "$SOURCE_USERNAME" "$SOURCE_PASSWORD"; }; f`;

/** Writes a branch's files to `<directory>/content`, unless it is at the known commit, and its commit to `<directory>/commit`. */
export async function checkOutBranch(
  { source: url, limits, checkout }: FetchRequest & { readonly checkout: BranchCheckout },
  {
    directory,
    privateDir,
    clock,
  }: { readonly directory: string; readonly privateDir: string; readonly clock: Clock },
): Promise<void> {
  const source = parseArtifactSource(url);
  checkGitAuthority(source.url);
  const { env, settings } = await configure(checkout, { privateDir, origin: source.url.origin });
  const repository = join(directory, fetchScratchName);
  const content = join(directory, fetchResultName);
  const ended = new AbortController();
  const { signal } = ended;
  const git = (...args: string[]): Promise<string> =>
    runGit([...settings, `--git-dir=${repository}`, ...args], { source, env, signal });
  const ref = checkout.branch === '' ? 'HEAD' : `refs/heads/${checkout.branch}`;
  const budget = new DownloadBudget(limits);
  const work = async (): Promise<string> => {
    await git('init', '--quiet', '--bare');
    const { knownCommit } = checkout;
    if (
      knownCommit !== '' &&
      (await git('ls-remote', source.url.href, ref)).split('\n').includes(`${knownCommit}\t${ref}`)
    )
      return knownCommit;
    await git('fetch', '--quiet', '--depth=1', '--no-tags', '--no-auto-gc', source.url.href, ref);
    const commit = (await git('rev-parse', 'FETCH_HEAD^{commit}')).trim();
    if (checkout.signers !== '')
      await git('verify-commit', commit).catch((cause: unknown) => {
        throw new AppError(
          'invalid',
          `commit ${commit.slice(0, 12)} is not signed by one of the source's signers`,
          { cause },
        );
      });
    if (checkout.signers !== '')
      await requireDescendant(git, { commit, applied: checkout.appliedCommit, url: source.url.href, ref });
    const subject = await git('log', '-1', `--format=%<(${maxSubjectLength},trunc)%s`, commit);
    await writeFile(
      join(directory, fetchSubjectName),
      subject.replace(/\p{C}/gu, ' ').trim().slice(0, maxSubjectLength),
    );
    await mkdir(content);
    await git(`--work-tree=${content}`, 'read-tree', '--reset', '-u', commit);
    await checkRepositorySize(directory, budget);
    return commit;
  };
  try {
    const commit = await Promise.race([
      work(),
      watchRepositorySize({ path: directory, budget, onSize: () => {}, clock, signal }),
    ]);
    await writeFile(join(directory, fetchCommitName), commit);
  } finally {
    ended.abort();
  }
  await rm(repository, { recursive: true, force: true });
}

/** Depths of history in which the applied commit is looked for. */
const historyDepths = [20, 2_000];

/** Rejects a branch that was reset, since an older commit has a valid signature too. */
async function requireDescendant(
  git: (...args: string[]) => Promise<string>,
  { commit, applied, url, ref }: Readonly<Record<'commit' | 'applied' | 'url' | 'ref', string>>,
): Promise<void> {
  if (applied === '' || applied === commit) return;
  for (const depth of historyDepths) {
    await git('fetch', '--quiet', `--depth=${depth}`, '--no-tags', '--no-auto-gc', url, ref);
    if (
      await git('merge-base', '--is-ancestor', applied, commit).then(
        () => true,
        () => false,
      )
    )
      return;
  }
  throw new AppError(
    'invalid',
    `commit ${commit.slice(0, 12)} does not descend from the applied commit ${applied.slice(0, 12)}: merge that one, or delete and add the source`,
  );
}

/** Writes the source's keys to the private directory, and returns git's environment and `-c` options. */
async function configure(
  { username, password, sshKey, knownHosts, caCertPem, signers }: BranchCheckout,
  { privateDir, origin }: { readonly privateDir: string; readonly origin: string },
): Promise<{ env: NodeJS.ProcessEnv; settings: string[] }> {
  const base = await gitEnvironment({
    privateDir,
    knownHosts,
    sshKey: Buffer.from(sshKey).toString('base64'),
    insecure: false,
  });
  const env = {
    ...base,
    SOURCE_USERNAME: username || 'git',
    SOURCE_PASSWORD: password,
    GNUPGHOME: join(privateDir, 'gnupg'),
  };
  const file = async (name: string, text: string): Promise<string> => {
    await writeFile(join(privateDir, name), text, { mode: 0o600 });
    return join(privateDir, name);
  };
  const sshSigners = signers.replace(pgpKey, '').match(/(?:ssh|ecdsa|sk)-\S{1,64} [A-Za-z0-9+/=]+/g) ?? [];
  const settings = [
    `gpg.ssh.allowedSignersFile=${await file('signers', sshSigners.map((key) => `signer ${key}\n`).join(''))}`,
    // X.509 signatures would be checked against the system's CAs.
    'gpg.x509.program=false',
    // Only for this origin, so that a redirect does not receive the password.
    ...(password === '' ? [] : [`credential.${origin}.helper=${credentialHelper}`]),
    ...(caCertPem === '' ? [] : [`http.sslCAInfo=${await file('ca.pem', caCertPem)}`]),
  ];
  await mkdir(env.GNUPGHOME, { mode: 0o700 });
  const pgpKeys = signers.match(pgpKey);
  if (pgpKeys) {
    const args = [
      '--batch',
      '--no-autostart',
      '--import',
      await file('signers.asc', `${pgpKeys.join('\n')}\n`),
    ];
    await mustRunProgram('gpg', args, { env }).catch((cause: unknown) => {
      throw new AppError(
        'unavailable',
        "gpg is not installed on this server, or could not import the signers' keys",
        { cause },
      );
    });
  }
  return { env, settings: settings.flatMap((setting) => ['-c', setting]) };
}
