// SPDX-License-Identifier: MPL-2.0
// The page of a host or CSI volume.

import { csiVolumeLoss, type HostVolumeUsage, hostVolumeLoss, routes, type VolumeAccess } from '@serai/api';
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import {
  client,
  encodePathSegment,
  GuardedButton,
  linkTo,
  navigate,
  type PageProps,
  to,
  useClusterActions,
  useTitle,
} from '../../app/index.ts';
import {
  ConfirmDialog,
  DescriptionList,
  formatBytes,
  Notice,
  nanosecondsToMs,
  PageHeader,
  Section,
  Time,
} from '../../design/index.ts';
import { useLive } from '../../live/index.ts';
import { AllocationTable, Loaded, shortId } from '../../objects/index.ts';
import { inNamespace } from '../../strings/design.ts';
import { storageStrings as strings } from '../../strings/storage.ts';
import { CsiVolumeBadge, HostVolumeBadge, PluginHealth } from './badges.tsx';

type Target = { readonly params: { readonly id: string }; readonly options: { readonly namespace: string } };

const crumbs = (): { text: string; href: string }[] => [{ text: strings.title, href: to('storage') }];
const modesOf = (modes: readonly VolumeAccess[] | null): string =>
  (modes ?? []).map(({ AccessMode, AttachmentMode }) => `${AccessMode} (${AttachmentMode})`).join(', ');
const sizeOf = (bytes: number): string => (bytes > 0 ? formatBytes(bytes) : '');

/** The page that shows a volume and the allocations that use it, and deletes it. */
export function Page({ params }: PageProps): JSX.Element {
  const { type, id = '', namespace = 'default' } = params;
  useTitle(id, strings.title);
  const View = type === 'host' ? Host : Csi;
  return <View key={`${namespace} ${id}`} target={{ params: { id }, options: { namespace } }} />;
}

function Host({ target }: { readonly target: Target }): JSX.Element {
  return (
    <Loaded result={useLive(routes.volumes.getHost, { ...target, query: { usage: true } })}>
      {(volume) => (
        <>
          <PageHeader
            title={volume.Name}
            crumbs={crumbs()}
            marks={
              <>
                <HostVolumeBadge state={volume.State} />
                <span class="tag">{volume.Namespace}</span>
              </>
            }
            actions={
              <Remove
                action="delete"
                capability="host-volume-delete"
                name={volume.Name}
                namespace={volume.Namespace}
                effects={hostVolumeLoss(volume)}
                users={volume.Usage?.Allocations}
                run={() => client().value(routes.volumes.deleteHost, target)}
              />
            }
          />
          <DescriptionList
            items={[
              [strings.id, volume.ID],
              [strings.node, <a href={linkTo.node(volume.NodeID)}>{shortId(volume.NodeID)}</a>],
              [strings.pool, volume.NodePool],
              [strings.plugin, volume.PluginID],
              [strings.path, volume.HostPath],
              [strings.capacity, sizeOf(volume.CapacityBytes)],
              [strings.access, modesOf(volume.RequestedCapabilities)],
              [strings.created, <Time at={nanosecondsToMs(volume.CreateTime)} />],
            ]}
          />
          {volume.Usage && <HostUsers usage={volume.Usage} />}
        </>
      )}
    </Loaded>
  );
}

function HostUsers({ usage }: { readonly usage: HostVolumeUsage }): JSX.Element {
  return (
    <Section title={strings.claims}>
      {!usage.Allocations?.length && <p class="muted">{strings.unused}</p>}
      <ul>
        {usage.Allocations?.map(({ ID, Name }) => (
          <li key={ID}>
            <a href={linkTo.allocation(ID)}>{Name || shortId(ID)}</a>
          </li>
        ))}
      </ul>
    </Section>
  );
}

function Csi({ target }: { readonly target: Target }): JSX.Element {
  const shared = {
    capability: 'csi-write-volume',
    name: target.params.id,
    namespace: target.options.namespace,
  };
  return (
    <Loaded result={useLive(routes.csi.get, target)}>
      {(volume) => (
        <>
          <PageHeader
            title={volume.ID}
            crumbs={crumbs()}
            marks={
              <>
                <CsiVolumeBadge isSchedulable={volume.Schedulable} />
                <span class="tag">{volume.Namespace}</span>
              </>
            }
            actions={
              <>
                <Remove
                  {...shared}
                  action="deregister"
                  effects={[strings.deregisterHint]}
                  run={() => client().value(routes.csi.deregister, target)}
                />
                <Remove
                  {...shared}
                  action="delete"
                  effects={csiVolumeLoss(volume.ID, volume.Namespace)}
                  run={() => client().value(routes.csi.delete, target)}
                />
              </>
            }
          />
          <DescriptionList
            items={[
              [strings.name, volume.Name],
              [strings.externalId, volume.ExternalID],
              [
                strings.plugin,
                <a href={to(`storage/plugins/${encodePathSegment(volume.PluginID)}`)}>{volume.PluginID}</a>,
              ],
              [strings.provider, `${volume.Provider} ${volume.ProviderVersion}`.trim()],
              [strings.capacity, sizeOf(volume.Capacity)],
              [strings.access, modesOf(volume.RequestedCapabilities)],
              volume.ControllerRequired
                ? [
                    strings.controllers,
                    <PluginHealth
                      healthy={volume.ControllersHealthy}
                      expected={volume.ControllersExpected}
                    />,
                  ]
                : undefined,
              [strings.nodes, <PluginHealth healthy={volume.NodesHealthy} expected={volume.NodesExpected} />],
            ]}
          />
          <Section title={strings.claims}>
            <AllocationTable rows={volume.Allocations ?? []} empty={<p class="muted">{strings.unused}</p>} />
          </Section>
        </>
      )}
    </Loaded>
  );
}

interface RemoveProps {
  readonly action: 'delete' | 'deregister';
  readonly capability: string;
  readonly name: string;
  readonly namespace: string;
  readonly effects: readonly string[];
  /** The allocations that prevent the removal. */
  readonly users?: HostVolumeUsage['Allocations'] | undefined;
  readonly run: () => Promise<unknown>;
}

function Remove({ action, capability, name, namespace, effects, users, run }: RemoveProps): JSX.Element {
  const [open, setOpen] = useState(false);
  const { change } = useClusterActions();
  const isDelete = action === 'delete';
  const full = inNamespace(name, namespace);
  const inUse = users?.length
    ? strings.inUse(users.map(({ ID, Name }) => Name || shortId(ID)).join(', '))
    : undefined;
  return (
    <>
      <GuardedButton
        permission={`${capability} on namespace ${JSON.stringify(namespace)}`}
        kind={isDelete ? 'danger' : 'plain'}
        onClick={() => setOpen(true)}
      >
        {strings[action]}
      </GuardedButton>
      {open && (
        <ConfirmDialog
          danger
          title={strings[`${action}Title`](full)}
          action={strings[action]}
          disabledReason={inUse}
          typed={isDelete && !inUse ? { text: name, label: strings.confirm(name) } : undefined}
          run={async () => {
            await change(run, isDelete ? strings.deleted(full) : strings.deregistered(full));
            navigate(to('storage'));
          }}
          onClose={() => setOpen(false)}
        >
          {inUse && (
            <Notice tone="warn" title={inUse}>
              {strings.inUseHint}
            </Notice>
          )}
          {effects.map((line) => (
            <p key={line}>{line}</p>
          ))}
        </ConfirmDialog>
      )}
    </>
  );
}
