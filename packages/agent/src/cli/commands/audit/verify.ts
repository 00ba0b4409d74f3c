// SPDX-License-Identifier: MPL-2.0

import { readFile } from 'node:fs/promises';
import { basename, join, resolve } from 'node:path';
import { linesOf, loadHead, publicKeyFile, readPublicKey, type Verdict, Verifier } from '#audit';
import { AppError } from '#base';
import { type CommandContext, defineCommand } from '../../command.ts';
import { connect } from '../../connection/api.ts';
import type { Flags } from '../../flags.ts';
import { auditLogFlags, findAuditLogFiles, readsFiles } from './log-files.ts';
import { verifyCluster } from './verify-cluster.ts';

/** Maximum number of findings that audit log verification prints. Further ones are only counted. */
const maxShownFindings = 100;

/** The `serai audit verify` command. */
export const command = defineCommand({
  usage: 'audit verify [options] [file ...]',
  help: `
Verifies that the cluster's audit log has not been tampered with. Every server checks the hash chains and signatures of its
copy, and the copies are compared. The command exits with 1 if a line or a file was changed or removed, and with 2 if a
server could not be asked. It prints each server's retention, and lists the periods that were deleted by it or never
recorded, which are no fault.

With -local, -key or files, it verifies one agent's own log instead, and reports the lines that were changed, removed,
reordered or inserted. Rotated files are included, oldest first. Anyone who can write to the agent's data directory can
also sign that log, so keep a copy of its audit/public-key.pem elsewhere, and pass it with -key.`,
  usesApi: true,
  flagsAnywhere: true,
  flags: {
    ...auditLogFlags,
    key: {
      kind: 'text',
      hint: 'path',
      help: 'Public key that must have signed the log. Default: audit/public-key.pem in the data directory.',
    },
    'allow-unsigned': {
      kind: 'bool',
      help: 'Check only the hash chain if the key or all signatures are missing.',
    },
  },
  run: async (context, flags, args) => {
    if (!readsFiles(flags, args) && !flags.has('key') && !flags.has('allow-unsigned'))
      return await verifyCluster(context, connect(context, flags));
    const { files, directory, whole } = await findAuditLogFiles(context, flags, args);
    const publicKey = await findKey(context, flags, directory);
    const end = whole ? await loadHead(directory) : undefined;
    const verifier = new Verifier({ publicKey, end, current: files.at(-1) });
    for await (const { text, ...place } of linesOf(files, { areOwn: whole })) verifier.add(text, place);
    const verdict = verifier.finish();
    if (args.length === 0) context.ui.output(`==> ${files.at(-1) ?? ''}`);
    if (!whole)
      context.ui.output('==> Truncation at the end can be detected only in the live log of the agent');
    const isUnproven =
      (publicKey === undefined || (verdict.signedTo === 0 && verdict.lines > 0)) &&
      !flags.bool('allow-unsigned');
    report(context, verdict, { files: files.length, signed: publicKey !== undefined, isUnproven });
    return isUnproven || verdict.findings.some(({ fault }) => fault) ? 1 : 0;
  },
});

async function findKey(context: CommandContext, flags: Flags<'key'>, directory: string) {
  const input = flags.text('key');
  const path = input === '' ? join(directory, publicKeyFile) : resolve(context.cwd, input);
  const pem = await readFile(path, 'utf8').catch((cause: Error) => {
    if (input === '') return undefined;
    throw new AppError('invalid', `can't read the key ${path}: ${cause.message}`, { cause });
  });
  if (pem === undefined) {
    context.ui.warn(`==> There is no key ${path}: signatures are not checked. Pass it with -key.`);
    return undefined;
  }
  try {
    return readPublicKey(pem);
  } catch (cause) {
    throw new AppError('invalid', `${path} does not contain a PEM public key`, { cause });
  }
}

function report(
  { ui }: CommandContext,
  verdict: Verdict,
  {
    files,
    signed,
    isUnproven,
  }: { readonly files: number; readonly signed: boolean; readonly isUnproven: boolean },
): void {
  const { findings, lines, first, last, signedTo } = verdict;
  ui.output(`==> ${lines} lines in ${files} ${files === 1 ? 'file' : 'files'}, numbers ${first} to ${last}`);
  if (signed) ui.output(signedTo === 0 ? '==> No line is signed' : `==> Signed up to number ${signedTo}`);
  for (const { file, line, text } of findings.slice(0, maxShownFindings))
    ui.output(`${basename(file)}:${line}: ${text}`);
  if (findings.length > maxShownFindings) ui.output(`… and ${findings.length - maxShownFindings} more`);
  // Rotated files are eventually deleted. That is not tampering, but worth reporting.
  if (first > 1)
    ui.output(`==> Lines before number ${first} are missing: their rotated files were deleted or moved`);
  const faults = findings.filter(({ fault }) => fault).length;
  if (faults === 0 && isUnproven)
    ui.error(
      '==> The chain is intact, but without a signature anyone could have rewritten it. -allow-unsigned accepts that',
    );
  else if (faults === 0)
    ui.output(`==> No line ${first > 1 ? 'after that ' : ''}was changed, removed or moved`);
  else ui.error(`==> This log is not what the agent wrote: ${faults} ${faults === 1 ? 'fault' : 'faults'}`);
}
