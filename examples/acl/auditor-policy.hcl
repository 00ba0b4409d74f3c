# Reads the audit log, the security reports and every job's definition, including values written into it.
# It reads no variable, task log or task file, and changes nothing.
namespace "*" {
  policy = "read"
}
agent {
  policy = "read"
}
node {
  policy = "read"
}
operator {
  policy       = "read"
  capabilities = ["audit-read"]
}
sentinel {
  policy = "read"
}
