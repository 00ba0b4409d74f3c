// SPDX-License-Identifier: MPL-2.0
// The `image` commands.

import { resolve } from 'node:path';
import { type PushedImage, routes } from '@serai/api';
import { counted, UsageError } from '#base';
import {
  imageEngines,
  type PushOptions,
  type PushResult,
  pushArchive,
  pushFiles,
  pushLocalImage,
} from '#images';
import { filesPlatform, pushedImageName, pushedReference, shortDigest } from '#model';
import { type Command, type CommandContext, defineCommand, type FlagsOf } from '../command.ts';
import { exactArgs, jsonFlag } from '../common-flags.ts';
import { connect } from '../connection/api.ts';
import { attempting } from '../failure.ts';
import { formatAge, formatBytes, formatJson } from '../output/format.ts';
import { withPushProgress } from '../output/push-progress.ts';
import { formatList } from '../output/ui.ts';
import { changeCommand, listCommand } from '../verbs.ts';
import { listRunningImages } from './image-running.ts';

/** The `serai image push` command. */
export const push = defineCommand({
  usage: 'image push [options] <name>',
  help: `
Uploads an image of the local Docker or Podman to the servers, so that the namespace's jobs can run it without a
registry, as "serai.invalid/<name>". Only the layers that the namespace lacks are sent. Running jobs keep their image
until they are submitted again. Needs submit-job.`,
  flags: {
    from: { kind: 'text', hint: 'image', help: 'The local image to push, if its name is not <name>.' },
    engine: {
      kind: 'text',
      hint: 'docker|podman',
      help: 'Where the image is. By default, the first that has it.',
    },
    archive: {
      kind: 'text',
      hint: 'file',
      help: 'Push the image in this archive of "docker save" or "podman save", or in this OCI archive.',
    },
    files: {
      kind: 'text',
      hint: 'directory',
      help: "Push this directory's files instead of an image, as the source of an artifact block.",
    },
    ...jsonFlag,
  },
  usesApi: true,
  flagsAnywhere: true,
  run: async (context, flags, args): Promise<number> => {
    exactArgs(args, 1, "the image's name");
    const name = args[0] ?? '';
    const source = sourceOf(context, flags);
    const { client } = connect(context, flags);
    const { signal, ui } = context;
    const run = (): Promise<PushResult> =>
      flags.bool('json')
        ? source({ client, name, signal })
        : withPushProgress(context, name, (onProgress) => source({ client, name, signal, onProgress }));
    const result = await attempting(`Error pushing ${name}`, run());
    ui.output(
      flags.bool('json') ? formatJson(result.image) : pushedText(pushedImageName(name) ?? name, result),
    );
    return 0;
  },
});

function sourceOf(
  { cwd, env }: CommandContext,
  flags: FlagsOf<typeof push>,
): (options: PushOptions) => Promise<PushResult> {
  const from = flags.text('from');
  const archive = flags.text('archive');
  const files = flags.text('files');
  if ([from || flags.text('engine'), archive, files].filter((given) => given !== '').length > 1)
    throw new UsageError('pass only one source: a local image (-from, -engine), -archive or -files');
  if (archive !== '') return (options) => pushArchive(resolve(cwd, archive), options);
  if (files !== '') return (options) => pushFiles([{ source: resolve(cwd, files), target: '' }], options);
  const engine = imageEngines.find((each) => each === flags.text('engine'));
  if (!engine && flags.text('engine') !== '') throw new UsageError('-engine must be docker or podman');
  return (options) => pushLocalImage(from || options.name, { ...options, engine, env });
}

function pushedText(name: string, { image, sentLayers, sentBytes }: PushResult): string {
  const sent =
    sentBytes === 0
      ? 'the servers had all of it'
      : `sent ${counted(sentLayers, 'layer')}, ${formatBytes(sentBytes)}`;
  const reference = JSON.stringify(pushedReference(name));
  const use =
    image.Platform === filesPlatform ? `artifact { source = ${reference} }` : `image = ${reference}`;
  return `Pushed ${name} (${shortDigest(image.ID)}, ${image.Platform}): ${sent}.\nUse it in a task with ${use}`;
}

const jobsText = ({ UsedBy }: PushedImage): string => (UsedBy ?? []).join(', ');

const runningHint = 'To list the images that tasks run, use "serai image list -running".';

const listPushed = listCommand({
  usage: 'image list [options]',
  help: `
Lists the pushed images. A name in parentheses has moved to a newer image or was deleted: that image is kept while a
stored version of a job uses it, so that the job can be rolled back.

With -running, lists the docker and podman tasks that run, each with its node and the digest that the node reports. An
image without a registry digest shows its ID. Exits with 2 if a node reports none or doesn't respond. Needs read-job.`,
  flags: { running: { kind: 'bool', help: 'List the images that tasks run, instead of the pushed ones.' } },
  route: routes.images.list,
  empty: `No images have been pushed. ${runningHint}`,
  text: (images, { api, clock, ui }) => {
    const isAll = api.namespace === '*';
    const rows = images
      .toSorted((a, b) => b.CreateIndex - a.CreateIndex)
      .map((image) => [
        image.Names?.join(', ') || `(${image.LastName})`,
        ...(isAll ? [image.Namespace] : []),
        shortDigest(image.ID),
        image.Platform,
        formatBytes(image.SizeBytes),
        formatAge(image.ModifyTime / 1e6, clock.nowMs()),
        jobsText(image) || '<none>',
      ]);
    const head = ['Name', ...(isAll ? ['Namespace'] : []), 'ID', 'Platform', 'Size', 'Modified', 'Used By'];
    const hint = ui.interactive ? `\n\nThese are the pushed images. ${runningHint}` : '';
    return formatList([head, ...rows]) + hint;
  },
});

/** The `serai image list` command. */
export const list: Command = {
  ...listPushed,
  run: (context, flags, args) =>
    (flags.bool('running') ? listRunningImages : listPushed.run)(context, flags, args),
};

/** The `serai image delete` command. */
export const remove = changeCommand({
  usage: 'image delete [options] <name or ID>',
  help: `
Removes a name from a pushed image, or all its names if you give the start of its ID. The image and its layers are
deleted once it has no name and no stored version of a job uses it. Needs submit-job.`,
  argument: "the image's name or ID",
  attempt: 'Error deleting image',
  change: async ({ api, argument: name }) => {
    const image = await api.client.value(routes.images.delete, { params: { name } });
    const id = shortDigest(image.ID);
    if (image.Names?.length) return `Removed the name. Image ${id} is still named ${image.Names.join(', ')}.`;
    if (image.UsedBy?.length)
      return `Image ${id} has no name now. It is kept while versions of these jobs use it: ${jobsText(image)}`;
    return `Deleted image ${id}.`;
  },
});
