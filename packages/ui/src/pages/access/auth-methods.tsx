// SPDX-License-Identifier: MPL-2.0
// The Auth methods tab of the access control page.

import {
  type ACLAuthMethod,
  type ACLAuthMethodResponse,
  ACLBindingRule,
  make,
  parseDuration,
  routes,
} from '@serai/api';
import type { JSX } from 'preact';
import { client, to } from '../../app/index.ts';
import { Section } from '../../design/index.ts';
import { useLive } from '../../live/index.ts';
import { shortId } from '../../objects/index.ts';
import { recordStrings, authMethodStrings as strings } from '../../strings/records.ts';
import { accessStrings } from '../../strings/security.ts';
import { type RecordField, type RecordKind, RecordList } from '../../widgets/records/index.ts';

/** An auth method as the API returns it, with durations as text. The API accepts the same form. */
type Method = Pick<
  ACLAuthMethodResponse,
  'Name' | 'Type' | 'TokenLocality' | 'MaxTokenTTL' | 'Default' | 'ModifyIndex'
> & { readonly Config: unknown };

const choices = (...values: readonly string[]): Record<string, string> =>
  Object.fromEntries(values.map((value) => [value, value]));

const textField = <T,>(key: keyof T, field: Omit<RecordField<T>, 'get' | 'set'>): RecordField<T> => ({
  ...field,
  get: (record) => String(record[key]),
  set: (record, text) => ({ ...record, [key]: text.trim() }),
});

const methodKind: RecordKind<Method> = {
  impact: 'auth-method',
  strings,
  idOf: ({ Name }) => Name,
  permission: () => 'management',
  blank: {
    Name: '',
    Type: 'OIDC',
    TokenLocality: 'local',
    MaxTokenTTL: '8h',
    Default: false,
    ModifyIndex: 0,
    Config: {
      OIDCDiscoveryURL: '',
      OIDCClientID: '',
      OIDCClientSecret: '',
      AllowedRedirectURIs: [new URL(to('settings/tokens', { region: '' }), location.href).href],
      ListClaimMappings: { groups: 'groups' },
    },
  },
  fields: [
    textField<Method>('Name', { label: recordStrings.name, isFixed: true }),
    textField<Method>('Type', { label: strings.type, options: choices('OIDC', 'JWT') }),
    textField<Method>('TokenLocality', { label: strings.locality, options: choices('local', 'global') }),
    {
      label: strings.ttl,
      hint: strings.ttlHint,
      get: ({ MaxTokenTTL }) => MaxTokenTTL,
      set: (method, text) => {
        if (parseDuration(text.trim()) === undefined) throw new Error(strings.notDuration);
        return { ...method, MaxTokenTTL: text.trim() };
      },
    },
    {
      label: strings.isDefault,
      options: { false: strings.no, true: strings.yes },
      get: ({ Default }) => String(Default),
      set: (method, text) => ({ ...method, Default: text === 'true' }),
    },
    {
      label: strings.config,
      hint: strings.configHint,
      lines: 10,
      get: ({ Config }) => JSON.stringify(Config, undefined, 2),
      set: (method, text) => ({ ...method, Config: JSON.parse(text) }),
    },
  ],
  read: (name) => client().value(routes.aclAuthMethods.get, { params: { name } }),
  save: (method) => {
    const body = method as unknown as ACLAuthMethod;
    return method.ModifyIndex === 0
      ? client().value(routes.aclAuthMethods.create, { body })
      : client().value(routes.aclAuthMethods.put, { params: { name: method.Name }, body });
  },
  remove: (name) =>
    client().value(routes.aclAuthMethods.delete, { params: { name }, query: { cascade: true } }),
};

const ruleKind = (methods: readonly string[]): RecordKind<ACLBindingRule> => ({
  impact: 'binding-rule',
  strings: strings.rule,
  idOf: ({ ID }) => ID,
  permission: () => 'management',
  blank: make(ACLBindingRule, { AuthMethod: methods[0] ?? '', BindType: 'role' }),
  fields: [
    textField<ACLBindingRule>('AuthMethod', {
      label: strings.rule.method,
      options: choices(...methods),
      isFixed: true,
    }),
    textField<ACLBindingRule>('Description', { label: recordStrings.description }),
    textField<ACLBindingRule>('Selector', { label: strings.rule.selector, hint: strings.rule.selectorHint }),
    textField<ACLBindingRule>('BindType', {
      label: strings.rule.type,
      options: choices('role', 'policy', 'management'),
    }),
    textField<ACLBindingRule>('BindName', { label: strings.rule.name }),
  ],
  read: (id) => client().value(routes.aclBindingRules.get, { params: { id } }),
  save: (body) =>
    body.ID === ''
      ? client().value(routes.aclBindingRules.create, { body })
      : client().value(routes.aclBindingRules.put, { params: { id: body.ID }, body }),
  remove: (id) => client().value(routes.aclBindingRules.delete, { params: { id } }),
});

/** Lists auth methods and their binding rules, with dialogs to create, edit and delete them. */
export function AuthMethods(): JSX.Element {
  const methods = useLive(routes.aclAuthMethods.list, {});
  const rules = useLive(routes.aclBindingRules.list, {});
  const names = (methods.value ?? []).map(({ Name }) => Name);
  return (
    <>
      <RecordList
        title={accessStrings.views['auth-methods']}
        kind={methodKind}
        result={methods}
        idOf={({ Name }) => Name}
        columns={[
          { key: 'name', title: recordStrings.name, cell: ({ Name }) => <strong>{Name}</strong> },
          { key: 'type', title: strings.type, cell: ({ Type }) => Type },
          {
            key: 'default',
            title: strings.isDefault,
            cell: ({ Default }) => (Default ? strings.yes : strings.no),
          },
        ]}
      />
      {names.length > 0 && (
        <Section title={strings.rules}>
          <RecordList
            title={strings.rules}
            kind={ruleKind(names)}
            result={rules}
            idOf={({ ID }) => ID}
            columns={[
              { key: 'method', title: strings.rule.method, cell: ({ AuthMethod }) => AuthMethod },
              { key: 'grants', title: strings.rule.type, cell: ({ ID }) => <Grant id={ID} /> },
              {
                key: 'description',
                title: recordStrings.description,
                cell: ({ Description }) => Description,
                wide: true,
              },
            ]}
          />
        </Section>
      )}
    </>
  );
}

/** The list of binding rules omits what they grant, so each is read. */
function Grant({ id }: { readonly id: string }): JSX.Element {
  const { value } = useLive(routes.aclBindingRules.get, { params: { id } });
  if (!value) return <code>{shortId(id)}</code>;
  return (
    <span class="long">
      {value.BindType} {value.BindName} <code class="muted">{value.Selector || strings.rule.everyone}</code>
    </span>
  );
}
