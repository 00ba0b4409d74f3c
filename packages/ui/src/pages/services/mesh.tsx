// SPDX-License-Identifier: MPL-2.0
// The service mesh page.

import { type MeshEdge, MeshIntention, make, routes } from '@serai/api';
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { client, GuardedButton, type PageProps, useClusterActions } from '../../app/index.ts';
import {
  Badge,
  ConfirmDialog,
  EmptyState,
  Notice,
  parseTimestamp,
  Section,
  Table,
  Time,
} from '../../design/index.ts';
import { useLive } from '../../live/index.ts';
import { Loaded, NamespaceFilter } from '../../objects/index.ts';
import { designStrings } from '../../strings/design.ts';
import { meshStrings as strings } from '../../strings/mesh.ts';
import { edgeTone, MeshDrawing } from './mesh-graph.tsx';
import { ServicesHeader } from './tabs.tsx';

/** Polling interval in milliseconds. The mesh causes no events. */
const everyMs = 5_000;

/** Splits `namespace/name`. */
const partsOf = (key: string): [namespace: string, name: string] => [
  key.slice(0, key.indexOf('/')),
  key.slice(key.indexOf('/') + 1),
];
/** An intention belongs to its destination. */
const permissionFor = (namespace: string): string =>
  namespace === '*' ? 'management' : `submit-job on namespace ${JSON.stringify(namespace)}`;

/** The page that shows which mesh services call each other, with buttons to allow and deny connections. */
export function Page({ query }: PageProps): JSX.Element {
  const namespace = query.get('namespace') ?? '';
  const result = useLive(routes.mesh.graph, { options: { namespace: namespace || '*' } }, { everyMs });
  return (
    <>
      <ServicesHeader current="mesh" />
      <div class="filters">
        <NamespaceFilter value={namespace} />
      </div>
      <Loaded result={result}>
        {(graph) =>
          !graph.Services?.length && !graph.Edges?.length ? (
            <EmptyState title={strings.none}>{strings.noneHint}</EmptyState>
          ) : (
            <>
              {graph.DefaultAllow && <Notice tone="warn" title={strings.defaultAllow} />}
              {(graph.Proxies ?? [])
                .filter(({ Problem }) => Problem !== '')
                .map(({ NodeID, NodeName, Problem }) => (
                  <Notice key={NodeID} tone="warn" title={strings.proxyProblem(NodeName)}>
                    {Problem}
                  </Notice>
                ))}
              <MeshDrawing graph={graph} />
              <Connections edges={graph.Edges ?? []} />
            </>
          )
        }
      </Loaded>
      {result.value && <Intentions namespace={namespace || '*'} />}
    </>
  );
}

const changeOf = ({ Allowed }: MeshEdge): 'allow' | 'deny' => (Allowed ? 'deny' : 'allow');

/** Returns the actions of the intentions between two services as one string, to detect a change. */
const actionsBetween = (all: readonly MeshIntention[] | null, source: string, destination: string): string =>
  (all ?? [])
    .filter((row) => sourceOf(row) === source && destinationOf(row) === destination)
    .map(({ Action }) => Action)
    .join();

/** Denies an allowed connection, or allows a denied one, as `serai mesh deny` and `allow` do. */
function IntentionDialog(props: { readonly edge: MeshEdge; readonly onClose: () => void }): JSX.Element {
  const { Source, Destination } = props.edge;
  const Action = changeOf(props.edge);
  const texts = strings.changes[Action];
  const [SourceNS, SourceName] = partsOf(Source);
  const [DestinationNS, DestinationName] = partsOf(Destination);
  const options = { namespace: DestinationNS };
  const { value, first } = useLive(routes.mesh.intentions, { options }, { everyMs });
  const revision = value === undefined ? undefined : actionsBetween(value, Source, Destination);
  const { change } = useClusterActions();
  const save = async (): Promise<void> => {
    // An intention may have been saved since the last poll.
    const current = await client().value(routes.mesh.intentions, { options });
    if (actionsBetween(current, Source, Destination) !== revision) throw new Error(designStrings.outdated);
    const body = make(MeshIntention, {
      SourceNS,
      SourceName,
      DestinationNS,
      DestinationName,
      Action,
    });
    await client().value(routes.mesh.putIntention, { body, options });
  };
  return (
    <ConfirmDialog
      danger={Action === 'deny'}
      title={texts.title(Source, Destination)}
      action={texts.action}
      loading={first}
      revision={revision}
      run={() => change(save, texts.done(Source, Destination))}
      onClose={props.onClose}
    >
      <p>{texts.hint}</p>
    </ConfirmDialog>
  );
}

function Connections({ edges }: { readonly edges: readonly MeshEdge[] }): JSX.Element {
  const [chosen, setChosen] = useState<MeshEdge>();
  return (
    <Section title={strings.connections}>
      <Table
        label={strings.connections}
        rows={edges.toSorted((a, b) => Number(a.Allowed) - Number(b.Allowed))}
        keyOf={({ Source, Destination }) => `${Source} ${Destination}`}
        empty={<p class="muted">{strings.noConnections}</p>}
        columns={[
          {
            key: 'source',
            title: strings.source,
            cell: ({ Source }) => <span class="long">{Source || strings.unknownSource}</span>,
          },
          {
            key: 'destination',
            title: strings.destination,
            cell: ({ Destination }) => <span class="long">{Destination}</span>,
          },
          {
            key: 'state',
            title: strings.state,
            cell: (edge) => (
              <Badge plain tone={edgeTone(edge)} label={edge.Allowed ? strings.allowed : strings.denied} />
            ),
          },
          {
            key: 'total',
            title: strings.total,
            cell: ({ Connections }) => Connections,
            end: true,
            wide: true,
          },
          { key: 'open', title: strings.open, cell: ({ Open }) => Open, end: true, wide: true },
          { key: 'denied', title: strings.deniedCount, cell: ({ Denied }) => Denied, end: true, wide: true },
          { key: 'failed', title: strings.failed, cell: ({ Failed }) => Failed, end: true, wide: true },
          {
            key: 'error',
            title: strings.lastError,
            cell: ({ LastError, LastErrorTime }) => (
              <span class="long">
                {LastError} {LastErrorTime && <Time at={parseTimestamp(LastErrorTime)} />}
              </span>
            ),
            wide: true,
          },
          {
            key: 'change',
            title: '',
            end: true,
            cell: (edge) =>
              edge.Source !== '' && (
                <GuardedButton
                  permission={permissionFor(partsOf(edge.Destination)[0])}
                  small
                  onClick={() => setChosen(edge)}
                >
                  {strings.changes[changeOf(edge)].action}
                </GuardedButton>
              ),
          },
        ]}
      />
      {chosen && <IntentionDialog edge={chosen} onClose={() => setChosen(undefined)} />}
    </Section>
  );
}

const sourceOf = ({ SourceNS, SourceName }: MeshIntention): string => `${SourceNS}/${SourceName}`;
const destinationOf = ({ DestinationNS, DestinationName }: MeshIntention): string =>
  `${DestinationNS}/${DestinationName}`;

function Intentions({ namespace }: { readonly namespace: string }): JSX.Element {
  const result = useLive(routes.mesh.intentions, { options: { namespace } }, { everyMs });
  const [doomed, setDoomed] = useState<MeshIntention>();
  const { change } = useClusterActions();
  const remove = (intention: MeshIntention): Promise<unknown> => {
    const query = { source: sourceOf(intention), destination: destinationOf(intention) };
    return change(() => client().value(routes.mesh.deleteIntention, { query }), strings.deleted);
  };
  return (
    <Section title={strings.intentions}>
      <Loaded result={result}>
        {(intentions) => (
          <Table
            label={strings.intentions}
            rows={intentions ?? []}
            keyOf={(row) => `${sourceOf(row)} ${destinationOf(row)} ${row.JobID}`}
            empty={<p class="muted">{strings.noIntentions}</p>}
            columns={[
              { key: 'source', title: strings.source, cell: sourceOf },
              { key: 'destination', title: strings.destination, cell: destinationOf },
              { key: 'action', title: strings.action, cell: ({ Action }) => Action },
              {
                key: 'delete',
                title: '',
                end: true,
                cell: (row) =>
                  row.JobID ? (
                    <span class="muted">{strings.declaredBy(row.JobID)}</span>
                  ) : (
                    <GuardedButton
                      permission={permissionFor(row.DestinationNS)}
                      small
                      kind="quiet"
                      icon="close"
                      label={strings.delete}
                      onClick={() => setDoomed(row)}
                    />
                  ),
              },
            ]}
          />
        )}
      </Loaded>
      {doomed && (
        <ConfirmDialog
          danger
          title={strings.deleteTitle(sourceOf(doomed), destinationOf(doomed))}
          action={strings.delete}
          revision={actionsBetween(result.value ?? null, sourceOf(doomed), destinationOf(doomed))}
          run={() => remove(doomed)}
          onClose={() => setDoomed(undefined)}
        >
          <p>{strings.deleteHint}</p>
        </ConfirmDialog>
      )}
    </Section>
  );
}
