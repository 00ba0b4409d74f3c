// SPDX-License-Identifier: MPL-2.0
// Converts a Docker Compose file in the job editor.

import { type ResponseOf, routes, unlessStatus } from '@serai/api';
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { client, problemMessage, useDraft } from '../../../app/index.ts';
import { Button, capitalize, Field, Notice, Section } from '../../../design/index.ts';
import { useLive } from '../../../live/index.ts';
import { composeStrings as strings } from '../../../strings/first-app.ts';
import { convertedDraft, type JobDraft } from './submit.ts';

interface Props {
  readonly draft: JobDraft;
  readonly onChange: (draft: JobDraft) => void;
}

/** Whether the text in the job editor is a Docker Compose file rather than a job file. */
export const isComposeFile = (source: string): boolean =>
  /^services:/m.test(source) && !/^job\s+"/m.test(source);

/** Returns the host name of the only ready node if it allows Docker volumes, where an older, collected project has its data. */
function useVolumeHostname(): string {
  const { value: nodes } = useLive(routes.nodes.list, { options: { filter: 'Status == ready', perPage: 2 } });
  const id = nodes?.length === 1 ? nodes[0]?.ID : undefined;
  const { value: node } = useLive(routes.nodes.get, id === undefined ? undefined : { params: { id } });
  const allowsVolumes = node?.Attributes?.['driver.docker.volumes.enabled'] === 'true';
  return allowsVolumes ? (node?.Attributes?.['unique.hostname'] ?? '') : '';
}

/** Unless the user has entered a host name, an existing app keeps its volumes. */
async function convertFile(
  draft: JobDraft,
  settings: { readonly Name: string; readonly Hostname: string; readonly Env: string },
  isEntered: boolean,
): Promise<ResponseOf<typeof routes.jobs.convertCompose>> {
  const options = { namespace: draft.namespace };
  const body = { ...settings, Compose: draft.source, ForRelease: true };
  const converted = await client().value(routes.jobs.convertCompose, { options, body });
  if (isEntered) return converted;
  const params = { id: converted.SecretsPath.slice('nomad/jobs/'.length) };
  const app = await unlessStatus([403, 404], client().value(routes.project.get, { params, options }));
  const Hostname = app?.Volumes?.find(({ Kind }) => Kind === 'docker')?.Host ?? '';
  if (!app || Hostname === settings.Hostname) return converted;
  return await convertFile(draft, { ...settings, Hostname }, true);
}

/** The form that replaces the Compose file in the job editor with the job file converted from it. */
export function ComposeConverter({ draft, onChange }: Props): JSX.Element {
  const unsaved = useDraft<{ Name?: string; Hostname?: string; Env?: string }>('compose settings');
  const suggested = useVolumeHostname();
  const settings = { Name: '', Hostname: suggested, Env: '', ...unsaved.value };
  const isEntered = Boolean(unsaved.value?.Hostname);
  const set = (changes: typeof unsaved.value): void => unsaved.set({ ...unsaved.value, ...changes });
  const [busy, setBusy] = useState(false);
  const [failure, setFailure] = useState('');
  const convert = async (): Promise<void> => {
    setBusy(true);
    try {
      const converted = await convertFile(draft, settings, isEntered);
      unsaved.discard();
      onChange(convertedDraft(draft, converted));
    } catch (error) {
      setFailure(problemMessage(error));
    } finally {
      setBusy(false);
    }
  };
  return (
    <Section
      card
      title={strings.detected}
      actions={
        <Button kind="main" busy={busy} onClick={() => void convert()}>
          {strings.convert}
        </Button>
      }
    >
      <p class="muted">{strings.detectedHint}</p>
      <div class="columns">
        <Field
          label={strings.name}
          hint={strings.nameHint}
          value={settings.Name}
          onChange={(Name) => set({ Name })}
        />
        <Field
          label={strings.hostname}
          hint={strings.hostnameHint}
          value={settings.Hostname}
          onChange={(Hostname) => set({ Hostname })}
        />
        <Field
          label={strings.env}
          hint={strings.envHint}
          lines={2}
          value={settings.Env}
          onChange={(Env) => set({ Env })}
        />
      </div>
      {failure !== '' && <Notice tone="bad" title={failure} />}
    </Section>
  );
}

/** Lists what the conversion of a Compose file changed or left out, and where its secrets go. */
export function ComposeNotes({ draft, onChange }: Props): JSX.Element | null {
  const { converted, secrets } = draft;
  if (!converted) return null;
  const undo = (): void =>
    onChange({ ...draft, source: converted.from, secrets: undefined, converted: undefined });
  return (
    <Notice
      tone="off"
      title={strings.converted}
      actions={
        <Button small onClick={undo}>
          {strings.undo}
        </Button>
      }
    >
      <ul>
        {secrets && <li>{strings.secrets(Object.keys(secrets.items).join(', '), secrets.path)}</li>}
        {converted.notes.map((note) => (
          <li key={note}>{/^(?:\S+, )*\S+:/.test(note) ? note : capitalize(note)}</li>
        ))}
      </ul>
    </Notice>
  );
}
