// SPDX-License-Identifier: MPL-2.0
// The form that deploys a container image, for users who have not written a job file yet.

import { ApiError, HostVolume, make, routes } from '@serai/api';
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import {
  client,
  DiscardDraft,
  linkTo,
  NamespaceSelect,
  navigate,
  to,
  useClusterActions,
  useDraft,
  useHomeNamespace,
  usePermissions,
} from '../../../app/index.ts';
import { Button, CopyButton, Field, Notice, PageHeader, Section } from '../../../design/index.ts';
import { useLive } from '../../../live/index.ts';
import { inNamespace } from '../../../strings/design.ts';
import { firstAppStrings as strings } from '../../../strings/first-app.ts';
import { pageTitles } from '../../../strings/pages.ts';
import { problemStrings } from '../../../strings/problems.ts';
import {
  type AppForm,
  appJobFile,
  appSecretKey,
  appVariablePath,
  appVolumeName,
  emptyAppForm,
  invalidAppFields,
  type NamespacedApp,
} from './app-spec.ts';
import { plan, registerPlannedJob } from './submit.ts';

/** The page with a form for a first app. It shows the job file that it generates, and what the cluster lacks to run it. */
export function Page(): JSX.Element {
  const home = useHomeNamespace();
  const unsaved = useDraft<NamespacedApp>('new app');
  const { value: form = { ...emptyAppForm, namespace: home }, set } = unsaved;
  const [isTried, setTried] = useState(false);
  const [busy, setBusy] = useState(false);
  const [failure, setFailure] = useState('');
  const { change } = useClusterActions();
  const invalid = invalidAppFields(form);
  const denied = useDeniedReason(form);
  const submit = async (): Promise<void> => {
    setTried(true);
    if (busy || denied !== undefined || invalid.length > 0) return;
    setBusy(true);
    setFailure('');
    try {
      await change(() => deploy(form), strings.deployed(inNamespace(form.name, form.namespace)));
      unsaved.discard();
      navigate(linkTo.job({ ID: form.name, Namespace: form.namespace }));
    } catch (error) {
      const { message, cause } = error as Error;
      const isDenied =
        cause instanceof ApiError && cause.status === 403 && message !== problemStrings.signedOut;
      setFailure(
        isDenied && form.volumePath !== ''
          ? `${strings.volumeDenied(appVolumeName(form))} ${message}`
          : message,
      );
    } finally {
      setBusy(false);
    }
  };
  return (
    <>
      <PageHeader
        title={strings.title}
        crumbs={[{ text: pageTitles.jobs, href: to('jobs') }]}
        actions={<DiscardDraft draft={unsaved} />}
      >
        {strings.intro}
      </PageHeader>
      <ClusterGaps form={form} />
      <div class="columns halves">
        <form
          class="form"
          noValidate
          onSubmit={(event) => {
            event.preventDefault();
            void submit();
          }}
        >
          <Fields form={form} invalid={isTried ? invalid : []} onChange={set} />
          {failure !== '' && <Notice tone="bad" title={failure} />}
          <div class="actions">
            <Button kind="main" icon="play" type="submit" busy={busy} disabledReason={denied}>
              {strings.deploy}
            </Button>
          </div>
        </form>
        <Preview form={form} />
      </div>
    </>
  );
}

/** Names the first permission that the token lacks to deploy this app, if any. */
function useDeniedReason(form: NamespacedApp): string | undefined {
  const namespace = `namespace ${JSON.stringify(form.namespace)}`;
  const variable = `variable ${JSON.stringify(appVariablePath(form))} of ${namespace}`;
  const actions = [
    `job.register on ${namespace}`,
    ...(form.secretName === '' || form.name === '' ? [] : [`variable.put on ${variable}`]),
  ];
  const { deniedReason } = usePermissions(actions);
  return actions.map(deniedReason).find((reason) => reason !== undefined);
}

function Fields(props: {
  readonly form: NamespacedApp;
  readonly invalid: readonly (keyof AppForm)[];
  readonly onChange: (form: NamespacedApp) => void;
}): JSX.Element {
  const { form, invalid, onChange } = props;
  const field = (name: keyof AppForm): Parameters<typeof Field>[0] => ({
    label: strings[name],
    value: form[name],
    error: invalid.includes(name) ? strings.invalid[name] : undefined,
    onChange: (value) => onChange({ ...form, [name]: name === 'secretValue' ? value : value.trim() }),
  });
  return (
    <>
      <div class="field-pair">
        <Field {...field('name')} required placeholder="shop" />
        <NamespaceSelect value={form.namespace} onChange={(namespace) => onChange({ ...form, namespace })} />
        <Field {...field('image')} required placeholder="nginx:1.27" />
        <Field {...field('memory')} required />
        <Field {...field('port')} required hint={strings.portHint} />
        <Field {...field('checkPath')} hint={strings.checkPathHint} />
      </div>
      <Field {...field('host')} placeholder="shop.example.com" hint={strings.hostHint} />
      <div class="field-pair">
        <Field {...field('secretName')} placeholder="DB_PASSWORD" hint={strings.secretNameHint} />
        {/* A textarea keeps the line breaks of a pasted key. */}
        <Field {...field('secretValue')} lines={1} hint={strings.secretValueHint} />
        <Field {...field('volumePath')} placeholder="/data" hint={strings.volumePathHint} />
        <Field {...field('volumeOwner')} placeholder="0" hint={strings.volumeOwnerHint} />
      </div>
    </>
  );
}

function Preview({ form }: { readonly form: NamespacedApp }): JSX.Element {
  const shown = { ...form, name: form.name || 'shop', image: form.image || 'nginx:1.27' };
  const source = appJobFile(shown);
  return (
    <Section title={strings.jobFile} actions={<CopyButton text={source} />}>
      <pre class="job-preview">{source}</pre>
      {form.secretName !== '' && <p class="muted">{strings.createsSecret(appVariablePath(shown))}</p>}
      {form.volumePath !== '' && <p class="muted">{strings.createsVolume(appVolumeName(shown))}</p>}
    </Section>
  );
}

const eligible = 'Status == ready and SchedulingEligibility == eligible';

/** Warns about what the cluster lacks for the app: a node, Docker or an ingress. */
function ClusterGaps({ form }: { readonly form: NamespacedApp }): JSX.Element {
  const nodes = useLive(routes.nodes.list, { options: { filter: eligible, perPage: 1 } });
  const docker = useLive(routes.nodes.list, {
    options: { filter: `${eligible} and "docker" in Drivers and Drivers.docker.Healthy == true`, perPage: 1 },
  });
  const ingress = useLive(
    routes.ingress.status,
    { options: { namespace: form.namespace } },
    { everyMs: 15_000 },
  );
  const isEmpty = ({ value }: typeof nodes): boolean => value !== undefined && (value ?? []).length === 0;
  return (
    <>
      {nodes.error instanceof ApiError && nodes.error.status === 403 && (
        <Notice tone="off" title={strings.nodesHidden} />
      )}
      {isEmpty(nodes) && (
        <Notice tone="warn" title={strings.noNodes}>
          {strings.noNodesHint}
        </Notice>
      )}
      {!isEmpty(nodes) && isEmpty(docker) && (
        <Notice tone="warn" title={strings.noDocker}>
          {strings.noDockerHint}
        </Notice>
      )}
      {form.host !== '' && ingress.value?.Serving === 0 && (
        <Notice tone="warn" title={strings.noIngress}>
          {strings.noIngressHint}
        </Notice>
      )}
    </>
  );
}

/** Plans first, so that nothing is created for a job that would be rejected. It never replaces a job or variable. */
async function deploy(form: NamespacedApp): Promise<void> {
  const { namespace } = form;
  const secrets =
    form.secretName === ''
      ? undefined
      : { path: appVariablePath(form), items: { [appSecretKey(form)]: form.secretValue } };
  const planned = await plan({ source: appJobFile(form), variables: '', flags: null, namespace, secrets });
  if (planned.result.JobModifyIndex > 0) throw new Error(strings.exists(inNamespace(form.name, namespace)));
  if (form.volumePath !== '') await ensureVolume(form);
  await registerPlannedJob(planned);
}

async function ensureVolume(form: NamespacedApp): Promise<void> {
  const Name = appVolumeName(form);
  const options = { namespace: form.namespace };
  const found = await client().value(routes.volumes.list, { query: { type: 'host' }, options });
  if (found?.some((volume) => (volume as { readonly Name: string }).Name === Name)) return;
  const Volume = make(HostVolume, {
    Name,
    Namespace: form.namespace,
    PluginID: 'mkdir',
    Constraints: [{ LTarget: '${attr.driver.docker}', RTarget: '', Operand: 'is_set' }],
    RequestedCapabilities: [{ AccessMode: 'single-node-writer', AttachmentMode: 'file-system' }],
    // Images that start as root and then drop to another user must still be able to enter the directory.
    Parameters: { mode: '0755', ...(form.volumeOwner === '' ? {} : { uid: form.volumeOwner }) },
  });
  await client().value(routes.volumes.createHost, { options, body: { Volume, PolicyOverride: false } });
}
