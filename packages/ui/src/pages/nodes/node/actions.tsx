// SPDX-License-Identifier: MPL-2.0
// The action buttons of the node page.

import { type ResponseOf, routes } from '@serai/api';
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { client, useClusterActions } from '../../../app/index.ts';
import { Button, Checkbox, ConfirmDialog, Field, Select } from '../../../design/index.ts';
import { useLive } from '../../../live/index.ts';
import { nodePageStrings as strings } from '../../../strings/nodes.ts';
import { ImpactView } from './impact-view.tsx';

type NodeDetails = ResponseOf<typeof routes.nodes.get>;

interface ActionsProps {
  readonly node: NodeDetails;
  readonly disabledReason: string | undefined;
}

/** Buttons to drain a node or change its eligibility. A drain shows its impact first. */
export function NodeActions({ node, disabledReason }: ActionsProps): JSX.Element {
  const [open, setOpen] = useState<'drain' | 'stop' | undefined>();
  const { act } = useClusterActions();
  const close = (): void => setOpen(undefined);
  const isEligible = node.SchedulingEligibility === 'eligible';
  const setEligible = (Eligibility: 'eligible' | 'ineligible'): Promise<void> =>
    act(
      () =>
        client().value(routes.nodes.eligibility, {
          params: { id: node.ID },
          body: { NodeID: node.ID, Eligibility },
        }),
      Eligibility === 'eligible' ? strings.markedEligible(node.Name) : strings.markedIneligible(node.Name),
    );
  return (
    <>
      {node.DrainStrategy ? (
        <Button icon="revert" disabledReason={disabledReason} onClick={() => setOpen('stop')}>
          {strings.cancelDrain}
        </Button>
      ) : (
        <>
          <Button
            disabledReason={disabledReason}
            onClick={() => void setEligible(isEligible ? 'ineligible' : 'eligible')}
          >
            {isEligible ? strings.markIneligible : strings.markEligible}
          </Button>
          <Button icon="download" disabledReason={disabledReason} onClick={() => setOpen('drain')}>
            {strings.drain}
          </Button>
        </>
      )}
      {open === 'drain' && <Drain node={node} onClose={close} />}
      {open === 'stop' && <StopDrain node={node} onClose={close} />}
    </>
  );
}

/** Changes when a drain starts, ends or gets other settings. */
const drainRevision = ({ DrainStrategy }: NodeDetails): string => JSON.stringify(DrainStrategy);

const hourNs = 3_600_000_000_000;
/** Drain deadlines in nanoseconds. 0 means no deadline, and a negative value forces the drain immediately. */
const deadlines: Readonly<Record<keyof typeof strings.deadlines, number>> = {
  '1h': hourNs,
  '4h': 4 * hourNs,
  '24h': 24 * hourNs,
  none: 0,
  now: -1,
};

function Drain({ node, onClose }: { readonly node: NodeDetails; readonly onClose: () => void }): JSX.Element {
  const [deadline, setDeadline] = useState<keyof typeof strings.deadlines>('1h');
  const [keepsSystem, setKeepsSystem] = useState(false);
  const [reason, setReason] = useState('');
  const { change } = useClusterActions();
  const preview = useLive(routes.overview.impact, {
    query: { action: 'drain', node: node.ID, ignore_system: keepsSystem },
  });
  const isUnknown = !preview.value || preview.old;
  const run = (): Promise<unknown> =>
    change(
      () =>
        client().value(routes.nodes.drain, {
          params: { id: node.ID },
          body: {
            NodeID: node.ID,
            DrainSpec: { Deadline: deadlines[deadline], IgnoreSystemJobs: keepsSystem },
            MarkEligible: false,
            Meta: reason === '' ? null : { message: reason },
          },
        }),
      strings.drained(node.Name),
    );
  return (
    <ConfirmDialog
      title={strings.drainTitle(node.Name)}
      action={strings.drainAction}
      loading={isUnknown && preview.error === undefined}
      typed={
        isUnknown && preview.error !== undefined
          ? { text: node.Name, label: strings.typeToDrain(node.Name) }
          : undefined
      }
      revision={drainRevision(node)}
      danger
      run={run}
      onClose={onClose}
    >
      <p>{strings.drainHint}</p>
      <ImpactView preview={preview} deadline={deadlines[deadline]} />
      <Select
        label={strings.deadline}
        value={deadline}
        options={Object.entries(strings.deadlines).map(([value, text]) => ({ value, text }))}
        onChange={(value) => setDeadline(value as keyof typeof strings.deadlines)}
      />
      <Checkbox label={strings.keepSystem} checked={keepsSystem} onChange={setKeepsSystem} />
      <Field label={strings.reason} value={reason} onChange={setReason} />
    </ConfirmDialog>
  );
}

function StopDrain({
  node,
  onClose,
}: {
  readonly node: NodeDetails;
  readonly onClose: () => void;
}): JSX.Element {
  const { change } = useClusterActions();
  const run = (): Promise<unknown> =>
    change(
      () =>
        client().value(routes.nodes.drain, {
          params: { id: node.ID },
          body: { NodeID: node.ID, DrainSpec: null, MarkEligible: true, Meta: null },
        }),
      strings.drainCanceled(node.Name),
    );
  return (
    <ConfirmDialog
      title={strings.cancelDrainTitle(node.Name)}
      action={strings.cancelDrain}
      revision={drainRevision(node)}
      run={run}
      onClose={onClose}
    >
      <p>{strings.cancelDrainHint}</p>
    </ConfirmDialog>
  );
}
