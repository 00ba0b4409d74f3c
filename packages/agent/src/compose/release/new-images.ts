// SPDX-License-Identifier: MPL-2.0
// `compose build` and `compose pull`, which prepare images for the next release or run, and change nothing that runs.

import { routes } from '@serai/api';
import { type ComposeProject, composeNames, convertCompose } from '../convert/convert.ts';
import { checkoutOf, saveBuildArgs } from './checkout.ts';
import { type PushSession, pushProject } from './push.ts';
import { selectServices } from './selection.ts';
import { type ComposeSession, checkComposeOwner, checkServersRelease, findComposeJob } from './session.ts';

/** Converts the files as a release would. Without `named` services, those of the selected profiles count. */
async function inspect(session: ComposeSession, source: ComposeProject, named: readonly string[]) {
  selectServices(source, named);
  await checkServersRelease(session);
  const { project, job: id } = composeNames(source);
  const job = await findComposeJob(session, id);
  checkComposeOwner(job, project);
  const record = job && (await session.client.value(routes.project.get, { params: { id } }));
  const stack = convertCompose({
    ...source,
    named,
    earlierProfiles: record?.Profiles ?? [],
    ingress: job?.Meta?.['compose_ingress'] !== 'false',
    prefersBuild: !job || job.Meta?.['compose_build'] === 'true',
    pushed: { images: new Map(), files: new Map() },
  });
  const services = [...stack.pullPolicies.keys()].filter(
    (name) => named.length === 0 || named.includes(name),
  );
  const mark = async (Source: string, Services: readonly string[]): Promise<void> => {
    if (job)
      await session.client.value(routes.project.markImages, {
        params: { id },
        body: { Source, Services, Checkout: checkoutOf(source) },
      });
  };
  return { job, stack, services, mark };
}

/** Builds the images of services, and pushes them to the servers. Returns the services that have one. */
export async function composeBuild(
  session: PushSession,
  source: ComposeProject,
  {
    named,
    args,
    ...options
  }: {
    readonly named: readonly string[];
    readonly args: Readonly<Record<string, string>>;
    readonly pull: boolean;
    readonly noCache: boolean;
  },
): Promise<string[]> {
  const { job, stack, services, mark } = await inspect(session, source, named);
  const wanted = [...stack.builds].filter(([name]) => services.includes(name));
  const builds = new Map(
    wanted.map(([name, build]) => [name, { ...build, ...options, args: { ...build.args, ...args } }]),
  );
  await pushProject(session, { ...stack, builds, uploads: new Map() }, { job });
  await saveBuildArgs(session, builds, args);
  await mark('build', [...builds.keys()]);
  return [...builds.keys()];
}

/** Has the next release or run pull the tags of services again. Returns the services that have one. */
export async function composePull(
  session: ComposeSession,
  source: ComposeProject,
  named: readonly string[],
): Promise<string[]> {
  const { stack, services, mark } = await inspect(session, source, named);
  const pulled = services.filter(
    (name) => !stack.builds.has(name) && stack.pullPolicies.get(name) !== 'never',
  );
  await mark('pull', pulled);
  return pulled;
}
