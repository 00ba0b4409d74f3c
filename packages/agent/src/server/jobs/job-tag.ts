// SPDX-License-Identifier: MPL-2.0
// Job.TagVersion: names for versions of a job.

import { Job_TagVersion, type JobVersionTag } from '@serai/api';
import { AppError } from '#base';
import { tagVersion, untagVersion } from '#state';
import type { CoreContext } from '../core/context.ts';
import { type Args, type Endpoint, endpoint, type Reply } from '../core/endpoint.ts';
import { namespaceOf } from '../core/query.ts';

/** Maximum length of a job version tag's name, in characters. */
const maxTagNameLength = 128;
/** Maximum length of a job version tag's description, in characters. */
const maxTagDescriptionLength = 1_000;

/** Returns the Job.TagVersion endpoint, which tags and untags job versions. */
export function jobTagEndpoints(context: CoreContext): readonly Endpoint[] {
  return [endpoint(Job_TagVersion, (args) => tag(context, args))];
}

const refused = (text: string): AppError => new AppError('invalid', text);

async function tag(
  context: CoreContext,
  args: Args<typeof Job_TagVersion>,
): Promise<Reply<typeof Job_TagVersion>> {
  if (args.JobID === '') throw refused('missing job ID');
  if (args.Name === '') throw refused('missing name of the tag');
  const wanted = args.Tag && checked(args.Name, args.Tag, context.clock.nowNs());
  const of = { namespace: namespaceOf(args), jobId: args.JobID };
  const { index } = await context.writes.write('tag job version', (tx) =>
    wanted
      ? tagVersion(tx, { ...of, version: args.Version, tag: wanted })
      : untagVersion(tx, { ...of, name: args.Name, tracked: context.options.jobTrackedVersions }),
  );
  return {
    Name: args.Name,
    Description: wanted?.Description ?? '',
    TaggedTime: wanted?.TaggedTime ?? 0,
    Index: index,
  };
}

function checked(name: string, { Description }: JobVersionTag, nowNs: number): JobVersionTag {
  if (name.length > maxTagNameLength)
    throw refused(`name of the tag is longer than ${maxTagNameLength} characters`);
  if (/[\s\0]/.test(name)) throw refused(`name of the tag ${JSON.stringify(name)} contains white space`);
  if (Description.length > maxTagDescriptionLength) {
    throw refused(`description of the tag is longer than ${maxTagDescriptionLength} characters`);
  }
  return { Name: name, Description, TaggedTime: nowNs };
}
