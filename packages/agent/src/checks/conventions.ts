// SPDX-License-Identifier: MPL-2.0
// Where the checks of a job's services (Nomad's conventions) differ from those of the catalog (Consul's).

/** Bytes of output kept for a check of a job's service; the rest is dropped. */
export const maxCheckOutputBytes = 3 * 1024;
/** Bytes of output kept for a catalog check without `OutputMaxSize`; also the most that is read of an HTTP body. */
const maxCatalogOutputBytes = 4 * 1024;
/** Redirects that a check of a job's service follows in one probe; one more is a failure. */
const maxCheckRedirects = 3;
/** Redirects that a catalog check follows in one probe; one more is a failure. */
const maxCatalogRedirects = 10;

/** The health check behavior and output that differ between Nomad and Consul. */
export interface CheckConventions {
  readonly maxOutputBytes: number;
  /** Default request headers; a check's own headers override them. */
  readonly httpHeaders: Readonly<Record<string, string>>;
  /** HTTP statuses that are a warning. Otherwise 2xx is passing and the rest critical. */
  readonly warningStatuses: readonly number[];
  readonly redirects: {
    readonly isRedirect: (status: number) => boolean;
    readonly max: number;
    /** A redirect to another origin fails the probe, so that a task cannot direct the agent to other hosts. */
    readonly sameOriginOnly: boolean;
  };
  /** Whether a warning counts toward the success threshold instead of the failure threshold. */
  readonly warningIsSuccess: boolean;
  /** Whether the first result sets the status immediately, regardless of the thresholds. */
  readonly firstResultCounts: boolean;
  readonly text: CheckTexts;
}

/** The output of a check. `name` is the target as the check's definition spells it. */
interface CheckTexts {
  /** Wraps the message of any error, including the three that follow. */
  readonly failure: (message: string) => string;
  readonly timeout: (seconds: number) => string;
  readonly tooManyRedirects: (max: number) => string;
  readonly grpcError: (code: number, message: string) => string;
  readonly grpc: (name: string, servingStatus: string) => string;
  readonly http: (result: HttpResult) => string;
  readonly tcp: (name: string) => string;
  readonly script: (exitCode: number, output: string) => string;
}

interface HttpResult {
  readonly name: string;
  readonly method: string;
  readonly passing: boolean;
  readonly code: number;
  readonly reason: string;
  readonly body: string;
}

/**
 * Nomad's health check behavior (redirects, warnings, output text), which applies to the checks of a job's services.
 */
export const nomadConventions: CheckConventions = {
  maxOutputBytes: maxCheckOutputBytes,
  httpHeaders: { 'User-Agent': 'serai-check' },
  warningStatuses: [],
  redirects: {
    isRedirect: (status) => [301, 302, 303, 307, 308].includes(status),
    max: maxCheckRedirects,
    sameOriginOnly: true,
  },
  warningIsSuccess: false,
  firstResultCounts: false,
  text: {
    failure: (message) => `nomad: ${message}`,
    timeout: (seconds) => `no response within ${seconds}s`,
    tooManyRedirects: (max) => `more than ${max} redirects`,
    grpcError: (code, message) => `grpc status ${code}: ${message}`,
    grpc: (_, servingStatus) => `nomad: grpc ${servingStatus}`,
    http: ({ passing, code, body }) => (passing ? 'nomad: http ok' : body || `nomad: http status ${code}`),
    tcp: () => 'nomad: tcp ok',
    script: (exitCode, output) => output || `nomad: script exited with code ${exitCode}`,
  },
};

/**
 * Consul's health check behavior (redirects, warnings, output text), which applies to checks registered in the built-in
 * catalog.
 */
export const consulConventions: CheckConventions = {
  maxOutputBytes: maxCatalogOutputBytes,
  httpHeaders: { 'User-Agent': 'Consul Health Check', Accept: 'text/plain, text/*, */*' },
  warningStatuses: [429],
  redirects: {
    isRedirect: (status) => status >= 300 && status < 400,
    max: maxCatalogRedirects,
    sameOriginOnly: false,
  },
  warningIsSuccess: true,
  firstResultCounts: true,
  text: {
    failure: (message) => message,
    timeout: (seconds) => `timed out after ${seconds}s`,
    tooManyRedirects: (max) => `stopped after ${max} redirects`,
    grpcError: (code, message) => `rpc error: code = ${code} desc = ${message}`,
    grpc: (name, servingStatus) =>
      servingStatus === 'SERVING'
        ? `gRPC check ${name}: success`
        : `gRPC ${name} serving status: ${servingStatus}`,
    http: ({ name, method, code, reason, body }) =>
      `HTTP ${method} ${name}: ${code} ${reason} Output: ${body}`,
    tcp: (name) => `TCP connect ${name}: Success`,
    script: (_, output) => output,
  },
};
