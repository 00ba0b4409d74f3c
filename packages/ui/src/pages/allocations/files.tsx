// SPDX-License-Identifier: MPL-2.0
// The file browser of an allocation.

import { type Allocation, type AllocFileInfo, routes } from '@serai/api';
import type { JSX } from 'preact';
import { useEffect, useState } from 'preact/hooks';
import { apiLink, client, type PageProps, ProblemNotice, pageOf } from '../../app/index.ts';
import { bytesText, type Column, Empty, Loading, Notice, Table, Time, timeOf } from '../../design/index.ts';
import { useLive } from '../../live/index.ts';
import { allocationPageTexts } from '../../strings/allocations.ts';
import { AllocationFrame } from './frame.tsx';

const texts = allocationPageTexts.files;
/** Maximum number of bytes shown of a file. */
const shownBytes = 512 * 1024;
/** Content types of the images that are previewed, by file extension. */
const pictures: Readonly<Record<string, string>> = {
  png: 'image/png',
  jpg: 'image/jpeg',
  jpeg: 'image/jpeg',
  gif: 'image/gif',
  webp: 'image/webp',
};

/** The page that browses an allocation's directory, previews text and images, and downloads files. */
export function Page({ params, query }: PageProps): JSX.Element {
  const path = query.get('path') ?? '/';
  const isFile = query.get('file') !== null;
  return (
    <AllocationFrame id={params['id'] ?? ''} view="files">
      {(alloc) => (
        <>
          <Path alloc={alloc} path={path} />
          {isFile ? <File key={path} alloc={alloc} path={path} /> : <Folder alloc={alloc} path={path} />}
        </>
      )}
    </AllocationFrame>
  );
}

interface Place {
  readonly alloc: Allocation;
  readonly path: string;
}

const hrefOf = ({ alloc, path }: Place, file = false): string =>
  pageOf.allocation(alloc.ID, 'files', { path, file: file ? '1' : undefined });

function Path({ alloc, path }: Place): JSX.Element {
  const parts = path.split('/').filter((part) => part !== '');
  return (
    <nav class="path" aria-label={texts.name}>
      <a href={hrefOf({ alloc, path: '/' })}>{texts.root}</a>
      {parts.map((part, i) => (
        <a
          key={parts.slice(0, i + 1).join('/')}
          href={hrefOf({ alloc, path: `/${parts.slice(0, i + 1).join('/')}` })}
        >
          {part}
        </a>
      ))}
    </nav>
  );
}

const columns: readonly Column<AllocFileInfo>[] = [
  { key: 'name', title: texts.name, cell: ({ Name, IsDir }) => (IsDir ? `${Name}/` : Name) },
  { key: 'size', title: texts.size, cell: ({ Size, IsDir }) => (IsDir ? '' : bytesText(Size)), end: true },
  { key: 'mode', title: texts.mode, cell: ({ FileMode }) => <code>{FileMode}</code>, wide: true },
  { key: 'changed', title: texts.changed, cell: ({ ModTime }) => <Time at={timeOf(ModTime)} />, end: true },
];

function Folder({ alloc, path }: Place): JSX.Element {
  const options = { namespace: alloc.Namespace };
  const { value, error, again, old } = useLive(routes.fs.list, {
    params: { id: alloc.ID },
    query: { path },
    options,
  });
  if (error !== undefined) return <ProblemNotice error={error} again={again} whole />;
  if (value === undefined) return <Loading />;
  const rows = [...(value ?? [])].sort(
    (a, b) => Number(b.IsDir) - Number(a.IsDir) || a.Name.localeCompare(b.Name, 'en', { numeric: true }),
  );
  return (
    <Table
      label={texts.name}
      columns={columns}
      rows={rows}
      keyOf={({ Name }) => Name}
      href={({ Name, IsDir }) => hrefOf({ alloc, path: `${path === '/' ? '' : path}/${Name}` }, !IsDir)}
      // Don't hold the row order of the previous directory while the new one loads.
      list={old ? '' : path}
      empty={<Empty title={texts.empty} />}
    />
  );
}

interface Content {
  readonly bytes: Uint8Array<ArrayBuffer>;
  readonly isWhole: boolean;
}

async function readContent({ alloc, path }: Place, signal: AbortSignal): Promise<Content> {
  const response = await client().open(routes.fs.readAt, {
    params: { id: alloc.ID },
    query: { path, offset: 0, limit: shownBytes + 1 },
    options: { namespace: alloc.Namespace },
    signal,
  });
  const chunks: Uint8Array[] = [];
  for await (const chunk of response.chunks()) chunks.push(chunk);
  const bytes = new Uint8Array(await new Blob(chunks as BlobPart[]).arrayBuffer());
  return { bytes: bytes.slice(0, shownBytes), isWhole: bytes.length <= shownBytes };
}

function File(place: Place): JSX.Element {
  const [content, setContent] = useState<Content | undefined>(undefined);
  const [error, setError] = useState<unknown>(undefined);
  useEffect(() => {
    const gone = new AbortController();
    readContent(place, gone.signal).then(
      setContent,
      (failure: unknown) => !gone.signal.aborted && setError(failure),
    );
    return () => gone.abort();
  }, [place.alloc.ID, place.path]);
  const { alloc, path } = place;
  const link = apiLink(routes.fs.cat.path.replace(':id', alloc.ID), { path, namespace: alloc.Namespace });
  if (error !== undefined) return <ProblemNotice error={error} whole />;
  if (!content) return <Loading />;
  return (
    <>
      <div class="row">
        <a class="button small" href={link} download={path.split('/').at(-1)}>
          {texts.download}
        </a>
        {!content.isWhole && <span class="muted">{texts.more(bytesText(shownBytes))}</span>}
      </div>
      <Shown content={content} path={path} />
    </>
  );
}

function Shown({ content, path }: { readonly content: Content; readonly path: string }): JSX.Element {
  const { bytes, isWhole } = content;
  const type = pictures[/\.(\w+)$/.exec(path)?.[1]?.toLowerCase() ?? ''];
  if (type && isWhole) return <Picture bytes={bytes} type={type} name={path} />;
  if (bytes.subarray(0, 8000).includes(0)) return <Notice tone="off" title={texts.binary} />;
  return <pre class="file-text">{new TextDecoder().decode(bytes)}</pre>;
}

function Picture(props: {
  readonly bytes: Uint8Array<ArrayBuffer>;
  readonly type: string;
  readonly name: string;
}): JSX.Element {
  const { bytes, type, name } = props;
  let binary = '';
  for (const byte of bytes) binary += String.fromCharCode(byte);
  return <img class="file-picture" src={`data:${type};base64,${btoa(binary)}`} alt={name} />;
}
