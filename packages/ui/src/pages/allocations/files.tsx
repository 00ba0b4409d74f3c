// SPDX-License-Identifier: MPL-2.0
// The file browser of an allocation.

import { type Allocation, type AllocFileInfo, routes } from '@serai/api';
import type { JSX } from 'preact';
import { useEffect, useState } from 'preact/hooks';
import { apiUrl, client, linkTo, type PageProps, ProblemNotice } from '../../app/index.ts';
import {
  type Column,
  EmptyState,
  formatBytes,
  Loading,
  Notice,
  parseTimestamp,
  Table,
  Time,
} from '../../design/index.ts';
import { useLive } from '../../live/index.ts';
import { allocationPageStrings } from '../../strings/allocations.ts';
import { AllocationFrame } from './frame.tsx';

const strings = allocationPageStrings.files;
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
          {isFile ? <File key={path} alloc={alloc} path={path} /> : <Directory alloc={alloc} path={path} />}
        </>
      )}
    </AllocationFrame>
  );
}

interface FileLocation {
  readonly alloc: Allocation;
  readonly path: string;
}

const hrefOf = ({ alloc, path }: FileLocation, file = false): string =>
  linkTo.allocation(alloc.ID, 'files', { path, file: file ? '1' : undefined });

function Path({ alloc, path }: FileLocation): JSX.Element {
  const parts = path.split('/').filter((part) => part !== '');
  return (
    <nav class="path" aria-label={strings.name}>
      <a href={hrefOf({ alloc, path: '/' })}>{strings.root}</a>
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
  { key: 'name', title: strings.name, cell: ({ Name, IsDir }) => (IsDir ? `${Name}/` : Name) },
  {
    key: 'size',
    title: strings.size,
    cell: ({ Size, IsDir }) => (IsDir ? '' : formatBytes(Size)),
    end: true,
  },
  { key: 'mode', title: strings.mode, cell: ({ FileMode }) => <code>{FileMode}</code>, wide: true },
  {
    key: 'changed',
    title: strings.modified,
    cell: ({ ModTime }) => <Time at={parseTimestamp(ModTime)} />,
    end: true,
  },
];

function Directory({ alloc, path }: FileLocation): JSX.Element {
  const options = { namespace: alloc.Namespace };
  const { value, error, retry, old } = useLive(routes.fs.list, {
    params: { id: alloc.ID },
    query: { path },
    options,
  });
  if (error !== undefined) return <ProblemNotice error={error} retry={retry} whole />;
  if (value === undefined) return <Loading />;
  const rows = [...(value ?? [])].sort(
    (a, b) => Number(b.IsDir) - Number(a.IsDir) || a.Name.localeCompare(b.Name, 'en', { numeric: true }),
  );
  return (
    <Table
      label={strings.name}
      columns={columns}
      rows={rows}
      keyOf={({ Name }) => Name}
      href={({ Name, IsDir }) => hrefOf({ alloc, path: `${path === '/' ? '' : path}/${Name}` }, !IsDir)}
      // Don't hold the row order of the previous directory while the new one loads.
      list={old ? '' : path}
      empty={<EmptyState title={strings.empty} />}
    />
  );
}

interface Content {
  readonly bytes: Uint8Array<ArrayBuffer>;
  readonly isWhole: boolean;
}

async function readContent({ alloc, path }: FileLocation, signal: AbortSignal): Promise<Content> {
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

function File(file: FileLocation): JSX.Element {
  const [content, setContent] = useState<Content | undefined>(undefined);
  const [error, setError] = useState<unknown>(undefined);
  useEffect(() => {
    const abort = new AbortController();
    readContent(file, abort.signal).then(
      setContent,
      (failure: unknown) => !abort.signal.aborted && setError(failure),
    );
    return () => abort.abort();
  }, [file.alloc.ID, file.path]);
  const { alloc, path } = file;
  const link = apiUrl(routes.fs.cat.path.replace(':id', alloc.ID), { path, namespace: alloc.Namespace });
  if (error !== undefined) return <ProblemNotice error={error} whole />;
  if (!content) return <Loading />;
  return (
    <>
      <div class="row">
        <a class="button small" href={link} download={path.split('/').at(-1)}>
          {strings.download}
        </a>
        {!content.isWhole && <span class="muted">{strings.truncated(formatBytes(shownBytes))}</span>}
      </div>
      <Preview content={content} path={path} />
    </>
  );
}

function Preview({ content, path }: { readonly content: Content; readonly path: string }): JSX.Element {
  const { bytes, isWhole } = content;
  const type = pictures[/\.(\w+)$/.exec(path)?.[1]?.toLowerCase() ?? ''];
  if (type && isWhole) return <Picture bytes={bytes} type={type} name={path} />;
  if (bytes.subarray(0, 8000).includes(0)) return <Notice tone="off" title={strings.binary} />;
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
