// SPDX-License-Identifier: MPL-2.0
// The design system's showcase.

import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import {
  Badge,
  Button,
  type Column,
  ConfirmDialog,
  Conflict,
  CopyButton,
  DescriptionList,
  EmptyState,
  Field,
  Loading,
  Markdown,
  Meter,
  Notice,
  PageHeader,
  SearchField,
  Section,
  SegmentedControl,
  Select,
  StackedBar,
  Statistic,
  showToast,
  Table,
  Tabs,
  Time,
  TimeChart,
  type Tone,
  ValueField,
} from '../../design/index.ts';
import { pageTitles } from '../../strings/pages.ts';
import { Editor } from '../../widgets/editor/index.ts';

const tones: readonly Tone[] = ['good', 'busy', 'warn', 'bad', 'off'];

interface Sample {
  readonly name: string;
  readonly tone: Tone;
  readonly count: number;
}
const samples: readonly Sample[] = tones.map((tone, i) => ({
  name: `row-${i + 1}`,
  tone,
  count: (i * 1234) % 997,
}));
const columns: readonly Column<Sample>[] = [
  { key: 'name', title: 'Name', sort: 'Name', cell: ({ name }) => name },
  { key: 'state', title: 'State', cell: ({ tone }) => <Badge plain tone={tone} label={tone} /> },
  { key: 'count', title: 'Count', sort: 'Count', end: true, cell: ({ count }) => count },
];
const curve = Array.from({ length: 40 }, (_, i) => ({
  at: i * 60_000,
  value: 40 + 20 * Math.sin(i / 4) + (i % 5) * 3,
}));

/** The page that shows every design system component, for developers and accessibility tests. */
export function Page(): JSX.Element {
  return (
    <>
      <PageHeader
        title={pageTitles.design}
        crumbs={[{ text: 'Breadcrumb', href: '#' }]}
        marks={<Badge tone="good" label="healthy" />}
        actions={
          <>
            <Button icon="restart">Restart</Button>
            <Button kind="main" icon="play">
              Run
            </Button>
          </>
        }
      >
        All pages share one style: few borders, one accent color, and a label, shape and color for each
        status.
      </PageHeader>
      <Tabs
        label="Sections"
        current="one"
        tabs={[
          { key: 'one', text: 'Overview', href: '#one' },
          { key: 'two', text: 'Versions', href: '#two', count: 12 },
          { key: 'three', text: 'Deployments', href: '#three' },
        ]}
      />
      <States />
      <Controls />
      <Section title="Table">
        <Table
          label="Samples"
          columns={columns}
          rows={samples}
          keyOf={({ name }) => name}
          href={({ name }) => `#${name}`}
          sort={{ by: 'Name', reverse: false }}
          onSort={() => {}}
        />
      </Section>
      <Pictures />
      <Section title="Empty and loading states">
        <div class="columns">
          <EmptyState title="No jobs yet" actions={<Button kind="main">Run a job</Button>}>
            A job describes what to run and how many instances.
          </EmptyState>
          <Loading lines={5} />
        </div>
      </Section>
    </>
  );
}

function States(): JSX.Element {
  return (
    <Section title="States">
      <Markdown text="A job description in **Markdown**, with `code`." />
      <p class="row">
        {tones.map((tone) => (
          <Badge key={tone} tone={tone} label={tone} />
        ))}
        {tones.map((tone) => (
          <Badge key={tone} plain tone={tone} label={tone} />
        ))}
      </p>
      {tones.map((tone) => (
        <Notice
          key={tone}
          tone={tone}
          title={`A notice with the ${tone} tone`}
          actions={<Button small>Fix it</Button>}
        >
          What happened, and what to do next.
        </Notice>
      ))}
    </Section>
  );
}

function Controls(): JSX.Element {
  const [text, setText] = useState('web');
  const [choice, setChoice] = useState('a');
  const [file, setFile] = useState('job "web" {\n  count = many\n}');
  const [secret, setSecret] = useState('first line\r\nsecond line\r\n');
  const [asking, setAsking] = useState(false);
  const options = ['a', 'b', 'c'].map((value) => ({ value, text: `Option ${value}` }));
  return (
    <Section title="Buttons and fields">
      <p class="row">
        <Button>Plain</Button>
        <Button kind="main">Main</Button>
        <Button kind="danger" onClick={() => setAsking(true)}>
          Danger…
        </Button>
        <Button kind="quiet">Quiet</Button>
        <Button disabledReason="Your token lacks submit-job in namespace default">Disabled</Button>
        <Button busy>Busy</Button>
        <Button icon="more" label="More" />
        <Button small onClick={() => showToast('good', 'Saved')}>
          Show a toast
        </Button>
        <CopyButton text="copied text" />
      </p>
      <div class="columns">
        <Field label="Name" value={text} onChange={setText} hint="Letters, digits and dashes" required />
        <Field label="Count" value="x" onChange={() => {}} error="Enter a whole number" />
        <ValueField label="Secret" value={secret} onChange={setSecret} />
        <SearchField label="Filter by name" value={text} onChange={setText} />
        <Select label="Choice" value={choice} options={options} onChange={setChoice} />
      </div>
      <SegmentedControl label="Choice" value={choice} options={options} onChange={setChoice} />
      <Editor
        label="Job file"
        value={file}
        onChange={setFile}
        marks={[{ line: 2, column: 11, message: 'Enter a whole number' }]}
        lines={3}
      />
      <Conflict
        theirs={'cpu = 200\nmemory = 256'}
        mine={'cpu = 200\nmemory = 512'}
        onKeep={() => {}}
        onDiscard={() => {}}
      />
      {asking && (
        <ConfirmDialog
          title="Stop job web?"
          action="Stop job"
          danger
          typed={{ text: 'web', label: 'Type the name of the job: web' }}
          run={() => Promise.resolve()}
          onClose={() => setAsking(false)}
        >
          <p>3 allocations on 2 nodes will stop.</p>
        </ConfirmDialog>
      )}
    </Section>
  );
}

function Pictures(): JSX.Element {
  return (
    <Section title="Statistics and charts">
      <div class="figures">
        <Statistic value="10,342" name="jobs" href="#jobs" />
        <Statistic value="99.8 %" name="healthy" />
        <Statistic value={<Time at={Date.now() - 200_000} bare />} name="since the last change" />
      </div>
      <StackedBar parts={tones.map((tone, i) => ({ tone, label: tone, count: 12 - 2 * i }))} />
      <div class="columns">
        <Meter label="Memory" share={0.62} used={0.4} text="20 of 32 GiB" />
        <Meter label="Disk" share={0.97} text="97 of 100 GiB" />
        <TimeChart
          label="CPU"
          period={{ from: 0, until: curve.length * 60_000, step: 60_000 }}
          points={curve}
          marks={[
            { at: 600_000, title: 'Release 2', label: '2' },
            { at: 900_000, title: '1 restart' },
          ]}
          text={(value) => `${Math.round(value)} %`}
        />
      </div>
      <DescriptionList
        items={[
          ['Region', 'global'],
          ['Started', <Time key="t" at={Date.now() - 9_000_000} />],
          ['Omitted', ''],
        ]}
      />
    </Section>
  );
}
