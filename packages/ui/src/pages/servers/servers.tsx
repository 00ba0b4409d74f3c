// SPDX-License-Identifier: MPL-2.0
// The servers page.

import { ApiError, type ResponseOf, routes } from '@serai/api';
import type { JSX } from 'preact';
import { client, ProblemNotice, region, to, useActor, useMay, useTitle } from '../../app/index.ts';
import {
  Badge,
  Button,
  Loading,
  Notice,
  PageHead,
  Section,
  Table,
  Time,
  timeOf,
} from '../../design/index.ts';
import { useLive } from '../../live/index.ts';
import { serverTexts as texts } from '../../strings/nodes.ts';

type Health = ResponseOf<typeof routes.operator.autopilotHealth>;
type Server = NonNullable<Health['Servers']>[number];

/** Polling interval in milliseconds. There are no events for servers. */
const everyMs = 5_000;

/** The servers page: leader, health and failure tolerance, then regions, gossip keys and snapshots. */
export function Page(): JSX.Element {
  useTitle(texts.title);
  const { value, error, again } = useLive(routes.operator.autopilotHealth, {}, { everyMs });
  const health = value ?? unwell(error);
  const servers = health?.Servers ?? [];
  return (
    <>
      <PageHead title={texts.title}>
        {health && (health.Healthy ? texts.wellWith(health.FailureTolerance) : texts.unwell)}
      </PageHead>
      {!health &&
        (error === undefined ? <Loading lines={4} /> : <ProblemNotice error={error} again={again} whole />)}
      {health && (
        <Table
          label={texts.title}
          rows={servers.toSorted((a, b) => (a.Name < b.Name ? -1 : 1))}
          keyOf={({ ID }) => ID}
          columns={[
            { key: 'name', title: texts.columns.name, cell: ({ Name }) => <b>{Name}</b> },
            { key: 'state', title: texts.columns.state, cell: (server) => <State server={server} /> },
            {
              key: 'role',
              title: texts.columns.role,
              cell: ({ Leader }) => (Leader ? texts.leader : texts.follower),
            },
            { key: 'address', title: texts.columns.address, cell: ({ Address }) => Address, wide: true },
            { key: 'version', title: texts.columns.version, cell: ({ Version }) => Version, wide: true },
            {
              key: 'contact',
              title: texts.columns.contact,
              cell: ({ LastContact }) => LastContact,
              wide: true,
              end: true,
            },
            {
              key: 'since',
              title: texts.columns.since,
              cell: ({ StableSince }) => <Time at={timeOf(StableSince)} bare />,
              end: true,
            },
          ]}
        />
      )}
      {servers.map(({ ID, Name, Troubles }) =>
        (Troubles ?? []).map((trouble) => (
          <Notice key={`${ID} ${trouble}`} tone="warn" title={`${Name}: ${trouble}`} />
        )),
      )}
      <Regions />
      <Gossip />
      <Snapshot />
    </>
  );
}

/** Extracts the health report from an error. An unhealthy region returns it with status 429. */
function unwell(error: unknown): Health | undefined {
  if (!(error instanceof ApiError) || error.status !== 429) return undefined;
  try {
    const found = JSON.parse(error.text) as Partial<Health>;
    return Array.isArray(found.Servers) ? (found as Health) : undefined;
  } catch {
    return undefined;
  }
}

function State({ server }: { readonly server: Server }): JSX.Element {
  if (!server.Healthy)
    return (
      <Badge plain tone="bad" word={server.SerfStatus === 'alive' ? texts.troubled : server.SerfStatus} />
    );
  const isTroubled = (server.Troubles ?? []).length > 0;
  return <Badge plain tone={isTroubled ? 'warn' : 'good'} word={isTroubled ? texts.troubled : texts.well} />;
}

function Regions(): JSX.Element | null {
  const { value } = useLive(routes.status.regions, {});
  const own = useLive(routes.agent.members, {}).value?.ServerRegion ?? '';
  if (!value || value.length < 2) return null;
  const shown = region() || own;
  return (
    <Section title={texts.regions}>
      <ul class="plain-list">
        {value.map((name) => (
          <li key={name}>
            <a href={to('servers', { region: name })}>{name}</a>
            {name === shown && <span class="muted"> {texts.thisRegion}</span>}
          </li>
        ))}
      </ul>
    </Section>
  );
}

function Gossip(): JSX.Element | null {
  const { value } = useLive(routes.agent.keyringList, { query: { ids: true } });
  if (!value) return null;
  const keys = Object.entries(value.Keys ?? {});
  return (
    <Section title={texts.gossip}>
      <p class="muted">{texts.gossipHint}</p>
      <ul class="plain-list">
        {keys.map(([id, members]) => (
          <li key={id} class="row">
            <code>{id}</code> <span class="muted">{texts.keyOn(members, value.NumNodes)}</span>
            {Object.hasOwn(value.PrimaryKeys ?? {}, id) && <Badge plain tone="good" word={texts.primary} />}
          </li>
        ))}
      </ul>
      <p class="muted">
        {texts.gossipCommand} <code>{texts.gossipList}</code>
      </p>
    </Section>
  );
}

function Snapshot(): JSX.Element {
  const refused = useMay(['management']).refused('management');
  const { act } = useActor();
  const name = `serai-${new Date().toISOString().slice(0, 10)}.snap`;
  return (
    <Section title={texts.snapshot}>
      <p class="muted">{texts.snapshotHint}</p>
      <div class="row">
        <Button
          icon="download"
          refused={refused}
          onClick={() => void act(() => save(name), texts.saved(name))}
        >
          {texts.save}
        </Button>
        <span class="muted">
          {texts.restore} <code>{texts.restoreCommand}</code>
        </span>
      </div>
    </Section>
  );
}

async function save(name: string): Promise<void> {
  const response = await client().open(routes.operator.snapshotSave, {});
  const parts: Uint8Array<ArrayBuffer>[] = [];
  for await (const chunk of response.chunks()) parts.push(new Uint8Array(chunk));
  const link = document.createElement('a');
  link.href = URL.createObjectURL(new Blob(parts));
  link.download = name;
  link.click();
  URL.revokeObjectURL(link.href);
}
