// SPDX-License-Identifier: MPL-2.0
// The error for an API response with a failure status.

/**
 * Maximum number of characters kept of an API error's body, enough for the conflicting variable in a conflict response.
 * The rest is cut off.
 */
export const maxErrorTextLength = 512 * 1024;

/** The error that ApiClient throws for a response with a failure status. */
export class ApiError extends Error {
  override readonly name = 'ApiError';
  readonly status: number;
  /** The response body, unmodified. */
  readonly text: string;
  /** The request ID with which `acl explain` can look up a denial, or ''. */
  readonly requestId: string;
  /** The reason code in the header `X-Serai-Reason`, or ''. */
  readonly reasonCode: string;

  constructor(status: number, text: string, requestId = '', reasonCode = '') {
    super(`Unexpected response code: ${status} (${text.trim()})`);
    this.status = status;
    this.text = text;
    this.requestId = requestId;
    this.reasonCode = reasonCode;
  }
}

/** Awaits an API call, and returns undefined if it fails with one of these statuses. */
export const unlessStatus = <T>(statuses: readonly number[], response: Promise<T>): Promise<T | undefined> =>
  response.catch((error: unknown) => {
    if (error instanceof ApiError && statuses.includes(error.status)) return undefined;
    throw error;
  });
