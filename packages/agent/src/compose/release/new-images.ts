// SPDX-License-Identifier: MPL-2.0
// `compose build` and `compose pull`, which prepare images for the next release or run, and change nothing that runs.

import { type Job, routes } from '@serai/api';
import { canonicalizeJob, imageConfigOf } from '#model';
import { type ComposeProject, convertCompose } from '../convert/convert.ts';
import { composeNames } from '../read/names.ts';
import { checkoutOf, saveBuildArgs } from './checkout.ts';
import { composeJobOf } from './converted-job.ts';
import { selectServices } from './declared-services.ts';
import { chooseImageSources } from './image-sources.ts';
import { localImages } from './local-images.ts';
import { findTargetNode } from './nodes.ts';
import { type PushSession, pushProject } from './push.ts';
import { type ComposeSession, checkComposeOwner, findComposeJob } from './session.ts';

/** Converts the files for `compose build` or `pull`. Returns the selected services, and `mark` to record their new images. */
async function loadProject(session: ComposeSession, source: ComposeProject, named: readonly string[]) {
  selectServices(source, named);
  const { project, job: id } = composeNames(source);
  const job = await findComposeJob(session, id);
  checkComposeOwner(job, project);

  const convert = (prefersBuild: boolean) =>
    convertCompose({
      ...source,
      named,
      ingress: job?.Meta?.['compose_ingress'] !== 'false',
      prefersBuild,
      createsVolumes: true,
      namespace: session.namespace,
      volumes: !job || job.Meta?.['compose_volumes'] === 'host' ? 'host' : 'docker',
      pushed: { images: new Map(), files: new Map() },
    });
  const stack = convert(!job || job.Meta?.['compose_build'] === 'true');
  const services = [...stack.pullPolicies.keys()].filter(
    (name) => named.length === 0 || named.includes(name),
  );

  const mark = async (
    Source: string,
    Services: readonly string[],
    pulled?: ReturnType<typeof imagesJob>,
  ): Promise<void> => {
    if (job || pulled)
      await session.client.value(routes.project.markImages, {
        params: { id },
        body: { Source, Services, Checkout: checkoutOf(source), Job: pulled ?? null },
      });
  };
  return { job, stack, services, mark, convert };
}

/** Builds the images of services, and pushes them to the servers. Returns the services that have one. */
export async function composeBuild(
  session: PushSession,
  source: ComposeProject,
  request: {
    readonly named: readonly string[];
    readonly args: Readonly<Record<string, string>>;
    readonly pull: boolean;
    readonly noCache: boolean;
  },
): Promise<string[]> {
  const { named, args, ...options } = request;
  const { job, stack, services, mark, convert } = await loadProject(session, source, named);
  const wanted = [...convert(true).builds].filter(([name]) => services.includes(name));
  for (const [name] of wanted.filter(([each]) => !stack.builds.has(each)))
    session.warn(
      `${name} keeps running its "image", and not this build, until "${session.suggested('up -build')}"`,
    );
  const builds = new Map(
    wanted.map(([name, build]) => [name, { ...build, ...options, args: { ...build.args, ...args } }]),
  );
  await pushProject(session, { ...stack, builds, uploads: new Map() }, { job });
  await saveBuildArgs(session, source, new Map(wanted), args);
  await mark('build', [...builds.keys()]);
  return [...builds.keys()];
}

/** Returns a job with only what decides whether, and on which nodes, the images of some services may be pulled. */
function imagesJob({ ID, Name, Namespace, Meta, TaskGroups }: Job, services: readonly string[]) {
  const groups = (TaskGroups ?? []).map((group) => ({
    Name: group.Name,
    Constraints: group.Constraints,
    Update: { PinImages: true },
    Tasks: (group.Tasks ?? [])
      .filter((task) => services.includes(task.Name))
      .map((task) => ({
        Name: task.Name,
        Driver: task.Driver,
        User: task.User,
        Config: imageConfigOf(task),
      })),
  }));
  return { ID, Name, Namespace, Meta, TaskGroups: groups.filter(({ Tasks }) => Tasks.length > 0) };
}

/** Pulls the tags of services, and has the next release or run use the newest. Returns the services that have one. */
export async function composePull(
  session: PushSession,
  source: ComposeProject,
  named: readonly string[],
): Promise<string[]> {
  const { job, stack, services, mark } = await loadProject(session, source, named);
  const pulled = services.filter(
    (name) => !stack.builds.has(name) && stack.pullPolicies.get(name) !== 'never',
  );
  if (pulled.length === 0) return [];

  const converted = composeJobOf(stack, '.', session.namespace).job;
  const node = await findTargetNode(session, '');
  const sources = await chooseImageSources(
    { job, node, allocs: [], request: { pull: true } },
    { job: canonicalizeJob(imagesJob(converted, pulled)), stack },
    localImages(session),
  );
  const { images } = await pushProject(
    session,
    { ...stack, builds: new Map(), uploads: new Map() },
    { job, node, imageSources: sources },
  );

  const byNodes = pulled.filter((name) => !images.has(name));
  if (byNodes.length > 0) session.step(`Pulling the images of ${byNodes.join(', ')}`);
  await mark('pull', pulled, byNodes.length > 0 ? imagesJob(converted, byNodes) : undefined);
  return pulled;
}
