// SPDX-License-Identifier: MPL-2.0

type Variables = Readonly<Record<string, string>>;

/** The newer values of a running task's environment variables, such as a replaced `VAULT_TOKEN`, for its templates. */
export class RenewedVariables {
  #values: Variables = {};
  #listener: (values: Variables) => void = () => {};

  set(values: Variables): void {
    this.#values = { ...this.#values, ...values };
    this.#listener(this.#values);
  }

  /** Calls `listener` with all renewed variables, now and after each change. */
  follow(listener: (values: Variables) => void): void {
    this.#listener = listener;
    listener(this.#values);
  }
}
