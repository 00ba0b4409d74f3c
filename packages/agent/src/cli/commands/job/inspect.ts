// SPDX-License-Identifier: MPL-2.0

import { type Job, type JobListStub, type JobSubmission, routes, unlessStatus } from '@serai/api';
import { UsageError } from '#base';
import { defineCommand } from '../../command.ts';
import { exactArgs } from '../../common-flags.ts';
import { type Api, connect } from '../../connection/api.ts';
import { findJob, jobTarget } from '../../connection/find.ts';
import type { Flags } from '../../flags.ts';
import { printData, schemaOf, templateFlag } from '../../output/data.ts';
import { formatJson } from '../../output/format.ts';

/** The `serai job inspect` command. */
export const command = defineCommand({
  usage: 'job inspect [options] <job>',
  help: 'Prints a job as JSON, in the format that the HTTP API accepts.',
  flags: {
    ...templateFlag,
    json: { kind: 'bool', help: 'Print the job without the enclosing "Job" object.' },
    version: { kind: 'int', help: 'Show this version instead of the newest.' },
    hcl: { kind: 'bool', help: 'Print the submitted source of the job.' },
    'with-vars': { kind: 'bool', help: 'With -hcl: also print the variable values.' },
  },
  usesApi: true,
  run: async (context, flags, args) => {
    exactArgs(args, 1, 'the job');
    const api = connect(context, flags);
    if (flags.bool('hcl') && flags.bool('json'))
      throw new UsageError('specify either -hcl or -json, not both');
    if (flags.bool('with-vars') && !flags.bool('hcl')) throw new UsageError('-with-vars requires -hcl');
    if (flags.bool('hcl')) {
      const stub = await findJob(api, args[0] ?? '');
      context.ui.output(sourceText(await readSource(api, stub, flags), flags.bool('with-vars')));
      return 0;
    }
    const job = await read(api, await findJob(api, args[0] ?? ''), flags);
    if (await printData(context, flags, { value: job, schema: schemaOf(routes.jobs.get) })) return 0;
    context.ui.output(formatJson({ Job: job }));
    return 0;
  },
});

async function read(api: Api, stub: JobListStub, flags: Flags<'version'>): Promise<Job> {
  const target = jobTarget(api, stub);
  if (!flags.has('version')) return api.client.value(routes.jobs.get, target);
  const requested = flags.int('version');
  const { Versions } = await api.client.value(routes.jobs.versions, target);
  const version = (Versions ?? []).find((job) => job.Version === requested);
  if (version) return version;
  const known = (Versions ?? []).map((job) => job.Version).join(', ');
  throw new Error(`job ${JSON.stringify(stub.ID)} has no version ${requested}; available versions: ${known}`);
}

async function readSource(api: Api, stub: JobListStub, flags: Flags<'version'>): Promise<JobSubmission> {
  const target = jobTarget(api, stub);
  const { Version } = flags.has('version')
    ? { Version: flags.int('version') }
    : await api.client.value(routes.jobs.get, target);
  const query = { version: Version };
  const source = await unlessStatus([404], api.client.value(routes.jobs.submission, { ...target, query }));
  if (source) return source;
  throw new Error(
    `no source is stored for version ${Version} of job ${JSON.stringify(stub.ID)}: it was not submitted with one, or it was too large`,
  );
}

function sourceText(source: JobSubmission, withVariables: boolean): string {
  const text = source.Source.trimEnd();
  if (!withVariables) return text;
  const flags = Object.entries(source.VariableFlags ?? {}).map(
    ([name, value]) => `${name} = ${JSON.stringify(value)}`,
  );
  const variables = [...flags, source.Variables.trimEnd()].filter((part) => part !== '');
  return variables.length === 0 ? text : `${text}\n\n# Variables\n${variables.join('\n')}`;
}
