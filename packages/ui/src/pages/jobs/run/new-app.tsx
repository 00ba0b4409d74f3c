// SPDX-License-Identifier: MPL-2.0
// The form that deploys a container image, for users who have not written a job file yet.

import { ApiError, routes } from '@serai/api';
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import {
  client,
  DiscardDraft,
  NamespaceSelect,
  navigate,
  to,
  useClusterActions,
  useDraft,
  useHomeNamespace,
  usePermissions,
} from '../../../app/index.ts';
import { Button, CopyButton, Field, Notice, PageHeader, Section, ValueField } from '../../../design/index.ts';
import { useLive } from '../../../live/index.ts';
import { inNamespace } from '../../../strings/design.ts';
import { firstAppStrings as strings } from '../../../strings/first-app.ts';
import { pageTitles } from '../../../strings/pages.ts';
import {
  type AppForm,
  appComposeFile,
  appEnvFile,
  emptyAppForm,
  invalidAppFields,
  type NamespacedApp,
} from './app-spec.ts';
import { convertedDraft, plan, runPlannedJob } from './submit.ts';

/** The page with a form for a first app. It shows the Compose file that it generates, and what the cluster lacks to run it. */
export function Page(): JSX.Element {
  const home = useHomeNamespace();
  const unsaved = useDraft<NamespacedApp>('new app');
  const { value: form = { ...emptyAppForm, namespace: home }, set } = unsaved;
  const [isTried, setTried] = useState(false);
  const [busy, setBusy] = useState(false);
  const [failure, setFailure] = useState('');
  const { change } = useClusterActions();
  const invalid = invalidAppFields(form);
  const permission = `job.register on namespace ${JSON.stringify(form.namespace)}`;
  const denied = usePermissions([permission]).deniedReason(permission);
  const submit = async (): Promise<void> => {
    setTried(true);
    if (busy || denied !== undefined || invalid.length > 0) return;
    setBusy(true);
    setFailure('');
    try {
      const link = await change(() => deploy(form), strings.deployed(inNamespace(form.name, form.namespace)));
      unsaved.discard();
      navigate(link);
    } catch (error) {
      setFailure((error as Error).message);
    } finally {
      setBusy(false);
    }
  };
  return (
    <>
      <PageHeader
        title={strings.title}
        crumbs={[{ text: pageTitles.apps, href: to('apps') }]}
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
        <Field {...field('volumePath')} placeholder="/data" hint={strings.volumePathHint} />
      </div>
      <Field {...field('host')} placeholder="shop.example.com" hint={strings.hostHint} />
      <div class="field-pair">
        <Field {...field('secretName')} placeholder="DB_PASSWORD" hint={strings.secretNameHint} />
        <ValueField {...field('secretValue')} hint={strings.secretValueHint} />
      </div>
    </>
  );
}

function Preview({ form }: { readonly form: NamespacedApp }): JSX.Element {
  const shown = { ...form, name: form.name || 'shop', image: form.image || 'nginx:1.27' };
  const source = appComposeFile(shown);
  return (
    <Section title={strings.composeFile} actions={<CopyButton text={source} />}>
      <pre class="job-preview">{source}</pre>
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
  const ingress = useLive(routes.ingress.status, { options: { namespace: form.namespace } });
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

/** Releases the app as a pasted Compose file is, and returns the link to its page. It never replaces a job. */
async function deploy(form: NamespacedApp): Promise<string> {
  const { namespace } = form;
  const source = appComposeFile(form);
  const body = { Name: form.name, Hostname: '', Env: appEnvFile(form), Compose: source, ForRelease: true };
  const converted = await client().value(routes.jobs.convertCompose, { options: { namespace }, body });
  const planned = await plan(convertedDraft({ source, variables: '', flags: null, namespace }, converted));
  if (planned.result.JobModifyIndex > 0) throw new Error(strings.exists(inNamespace(form.name, namespace)));
  return await runPlannedJob(planned);
}
