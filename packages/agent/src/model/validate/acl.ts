// SPDX-License-Identifier: MPL-2.0
// Stateless validation of ACL policies, tokens, roles, auth methods and binding rules, with Nomad's messages. A
// policy's rules and an auth method's keys are validated by their parsers.

import {
  type ACLAuthMethod,
  type ACLBindingRule,
  type ACLPolicy,
  type ACLRole,
  type ACLToken,
  formatDuration,
} from '@serai/api';
import { AppError } from '#base';
import { compileFilter } from '../bexpr/filter.ts';
import { ErrorList, quote } from './error-list.ts';
import { maxDescriptionLength } from './namespaces-and-pools.ts';

/** Maximum length in characters of an ACL token's name. Longer names are rejected. */
export const maxTokenNameLength = 256;
/** Maximum number of policies or roles linked to one ACL token or role. More are rejected. */
export const maxAclLinks = 256;

const aclName = /^[a-zA-Z0-9-]{1,128}$/;

/** Validates an ACL policy's name, description and job binding, but not its rules, and returns the error messages. */
export function validateAclPolicy({ Name, Description, JobACL }: ACLPolicy): readonly string[] {
  const errors = new ErrorList();
  errors.addIf(!aclName.test(Name), `invalid name '${Name}'`);
  checkDescription(errors, Description);
  if (!JobACL) return errors.messages;
  errors.addIf(JobACL.JobID !== '' && JobACL.Namespace === '', 'namespace must be set to set job ID');
  errors.addIf(JobACL.Group !== '' && JobACL.JobID === '', 'job ID must be set to set group');
  errors.addIf(JobACL.Task !== '' && JobACL.Group === '', 'group must be set to set task');
  return errors.messages;
}

/** Validates an ACL role's name, description and list of policies, and returns the error messages. */
export function validateAclRole({ Name, Description, Policies }: ACLRole): readonly string[] {
  const errors = new ErrorList();
  errors.addIf(!aclName.test(Name), `invalid name '${Name}'`);
  checkDescription(errors, Description);
  errors.addIf((Policies ?? []).length === 0, 'at least one policy should be specified');
  checkLinks(errors, 'policies', Policies);
  return errors.messages;
}

/** Validates an ACL token's name, type and lists of policies and roles, and returns the error messages. */
export function validateAclToken(token: ACLToken): readonly string[] {
  const errors = new ErrorList();
  const links = (token.Policies ?? []).length + (token.Roles ?? []).length;
  errors.addIf(token.Name.length > maxTokenNameLength, 'token name too long');
  if (token.Type === 'client') errors.addIf(links === 0, 'client token missing policies or roles');
  else if (token.Type === 'management') {
    errors.addIf(links > 0, 'management token cannot be associated with policies or roles');
  } else errors.add('token type must be client or management');
  checkLinks(errors, 'policies', token.Policies);
  checkLinks(errors, 'roles', token.Roles);
  return errors.messages;
}

/** The allowed range of an ACL token's TTL, in nanoseconds. */
export interface TtlRange {
  readonly min: number;
  readonly max: number;
}

/** Returns an error message if a token's TTL is outside the allowed range, otherwise undefined. */
export function checkTokenTtl(ttl: number, { min, max }: TtlRange): string | undefined {
  const wrong = (what: string): string =>
    `expiration time cannot be ${what} in the future (was ${formatDuration(ttl)})`;
  if (ttl <= 0) return 'expiration time cannot be before create time';
  if (ttl < min) return wrong(`less than ${formatDuration(min)}`);
  return ttl > max ? wrong(`more than ${formatDuration(max)}`) : undefined;
}

/**
 * Validates an ACL auth method, including its maximum token TTL against the allowed range, and returns the error
 * messages.
 */
export function validateAuthMethod(method: ACLAuthMethod, { min, max }: TtlRange): readonly string[] {
  const errors = new ErrorList();
  const { Name, Type, TokenLocality, MaxTokenTTL } = method;
  errors.addIf(!aclName.test(Name), `invalid name '${Name}'`);
  errors.addIf(
    TokenLocality !== 'local' && TokenLocality !== 'global',
    `invalid token locality '${TokenLocality}'`,
  );
  errors.addIf(Type !== 'OIDC' && Type !== 'JWT', `invalid token type '${Type}'`);
  errors.addIf(
    MaxTokenTTL < min || MaxTokenTTL > max,
    `invalid MaxTokenTTL value '${formatDuration(MaxTokenTTL)}' (should be between ${formatDuration(min)} and ${formatDuration(max)})`,
  );
  return errors.messages;
}

/** Validates an ACL binding rule and returns the error messages. */
export function validateBindingRule(rule: ACLBindingRule): readonly string[] {
  const errors = new ErrorList();
  const { AuthMethod, BindType, BindName, Selector } = rule;
  errors.addIf(AuthMethod === '', 'auth method is missing');
  checkDescription(errors, rule.Description);
  if (BindType === '') errors.add('bind type is missing');
  else if (BindType === 'role' || BindType === 'policy')
    errors.addIf(BindName === '', 'bind name is missing');
  else if (BindType === 'management') errors.addIf(BindName !== '', 'bind name should be empty');
  else errors.add(`unsupported bind type: ${quote(BindType)}`);
  const problem = selectorProblem(Selector);
  errors.addIf(problem !== undefined, `selector is invalid: ${problem}`);
  return errors.messages;
}

function checkDescription(errors: ErrorList, description: string): void {
  errors.addIf(description.length > maxDescriptionLength, `description longer than ${maxDescriptionLength}`);
}

function checkLinks(errors: ErrorList, what: string, links: readonly unknown[] | null): void {
  errors.addIf((links ?? []).length > maxAclLinks, `more than ${maxAclLinks} ${what}`);
}

function selectorProblem(selector: string): string | undefined {
  if (selector === '') return undefined;
  try {
    compileFilter(selector);
    return undefined;
  } catch (error) {
    return AppError.from(error).message;
  }
}
