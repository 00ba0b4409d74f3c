// SPDX-License-Identifier: MPL-2.0
// The servers page.

import { ApiError, decode, OperatorHealthResponse, type ResponseOf, routes } from '@serai/api';
import type { JSX } from 'preact';
import {
  client,
  ProblemNotice,
  region,
  to,
  useClusterActions,
  usePermissions,
  useTitle,
} from '../../app/index.ts';
import {
  Badge,
  Button,
  LinkButton,
  Loading,
  Notice,
  PageHeader,
  parseTimestamp,
  Section,
  Table,
  Time,
} from '../../design/index.ts';
import { useLive } from '../../live/index.ts';
import { agentLogStrings, serverStrings as strings } from '../../strings/nodes.ts';

type Health = ResponseOf<typeof routes.operator.autopilotHealth>;
type Server = NonNullable<Health['Servers']>[number];

/** Polling interval in milliseconds. There are no events for servers. */
const everyMs = 5_000;

/** The servers page: leader, health and failure tolerance, then regions, gossip keys and snapshots. */
export function Page(): JSX.Element {
  useTitle(strings.title);
  const { value, error, retry } = useLive(routes.operator.autopilotHealth, {}, { everyMs });
  // The last good response would say that all servers are healthy.
  const health = error === undefined ? value : healthFromError(error);
  const members = useLive(routes.agent.members, {}, { everyMs }).value?.Members;
  const servers = health?.Servers ?? [];
  return (
    <>
      <PageHeader
        title={strings.title}
        actions={
          <LinkButton icon="logs" href={to('servers/logs')}>
            {agentLogStrings.title}
          </LinkButton>
        }
      >
        {health && (health.Healthy ? strings.allHealthy(health.FailureTolerance) : strings.needsAttention)}
      </PageHeader>
      {!health &&
        (error === undefined ? <Loading lines={4} /> : <ProblemNotice error={error} retry={retry} whole />)}
      {health && (
        <Table
          label={strings.title}
          rows={servers.toSorted((a, b) => (a.Name < b.Name ? -1 : 1))}
          keyOf={({ ID }) => ID}
          columns={[
            { key: 'name', title: strings.columns.name, cell: ({ Name }) => <b>{Name}</b> },
            { key: 'state', title: strings.columns.state, cell: (server) => <State server={server} /> },
            {
              key: 'role',
              title: strings.columns.role,
              cell: ({ Leader }) => (Leader ? strings.leader : strings.follower),
            },
            { key: 'address', title: strings.columns.address, cell: ({ Address }) => Address, wide: true },
            {
              key: 'version',
              title: strings.columns.version,
              cell: ({ ID, Version }) =>
                members?.find(({ Tags }) => Tags?.['id'] === ID)?.Tags?.['serai'] ?? `Nomad ${Version}`,
              wide: true,
            },
            {
              key: 'contact',
              title: strings.columns.contact,
              cell: ({ LastContact }) => LastContact,
              wide: true,
              end: true,
            },
            {
              key: 'since',
              title: strings.columns.since,
              cell: ({ StableSince }) => <Time at={parseTimestamp(StableSince)} bare />,
              end: true,
            },
          ]}
        />
      )}
      {servers.map(({ ID, Name, Troubles }) =>
        (Troubles ?? []).map((condition) => (
          <Notice key={`${ID} ${condition}`} tone="warn" title={`${Name}: ${condition}`} />
        )),
      )}
      <Regions />
      <Gossip />
      <Snapshot />
    </>
  );
}

/** Extracts the health report from an error. An unhealthy region returns it with status 429. */
function healthFromError(error: unknown): Health | undefined {
  if (!(error instanceof ApiError) || error.status !== 429) return undefined;
  try {
    const found = decode(OperatorHealthResponse, JSON.parse(error.text));
    return found.Servers ? found : undefined;
  } catch {
    return undefined;
  }
}

function State({ server }: { readonly server: Server }): JSX.Element {
  if (!server.Healthy)
    return (
      <Badge plain tone="bad" label={server.SerfStatus === 'alive' ? strings.unhealthy : server.SerfStatus} />
    );
  const hasConditions = (server.Troubles ?? []).length > 0;
  return (
    <Badge
      plain
      tone={hasConditions ? 'warn' : 'good'}
      label={hasConditions ? strings.unhealthy : strings.healthy}
    />
  );
}

function Regions(): JSX.Element | null {
  const { value } = useLive(routes.status.regions, {});
  const own = useLive(routes.agent.members, {}).value?.ServerRegion ?? '';
  if (!value || value.length < 2) return null;
  const shown = region() || own;
  return (
    <Section title={strings.regions}>
      <ul class="plain-list">
        {value.map((name) => (
          <li key={name}>
            <a href={to('servers', { region: name })}>{name}</a>
            {name === shown && <span class="muted"> {strings.thisRegion}</span>}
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
    <Section title={strings.gossip}>
      <p class="muted">{strings.gossipHint}</p>
      <ul class="plain-list">
        {keys.map(([id, members]) => (
          <li key={id} class="row">
            <code>{id}</code> <span class="muted">{strings.keyOn(members, value.NumNodes)}</span>
            {Object.hasOwn(value.PrimaryKeys ?? {}, id) && (
              <Badge plain tone="good" label={strings.primary} />
            )}
          </li>
        ))}
      </ul>
      <p class="muted">
        {strings.gossipCommand} <code>{strings.gossipList}</code>
      </p>
    </Section>
  );
}

function Snapshot(): JSX.Element {
  const disabledReason = usePermissions(['management']).deniedReason('management');
  const { act } = useClusterActions();
  const name = `serai-${new Date().toISOString().slice(0, 10)}.snap`;
  return (
    <Section title={strings.snapshot}>
      <p class="muted">{strings.snapshotHint}</p>
      <div class="row">
        <Button
          icon="download"
          disabledReason={disabledReason}
          onClick={() => void act(() => save(name), strings.saved(name))}
        >
          {strings.save}
        </Button>
        <span class="muted">
          {strings.restore} <code>{strings.restoreCommand}</code>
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
