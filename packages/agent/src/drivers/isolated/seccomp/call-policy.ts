// SPDX-License-Identifier: MPL-2.0
// The system calls that a task may make: everything that applications use, and nothing that administers the host,
// reaches into other namespaces or has a history of vulnerabilities. It follows Docker's default profile, with the
// names from syscalls(2). Pure.

const files = `access chdir chmod chown close close_range copy_file_range creat dup dup2 dup3 faccessat faccessat2 fadvise64
fallocate fchdir fchmod fchmodat fchmodat2 fchown fchownat fcntl fdatasync fgetxattr flistxattr flock fremovexattr fsetxattr
fstat fstatfs fsync ftruncate futimesat getcwd getdents getdents64 getxattr inotify_add_watch inotify_init inotify_init1
inotify_rm_watch ioctl lchown lgetxattr link linkat listxattr llistxattr lremovexattr lseek lsetxattr lstat mkdir mkdirat
mknod mknodat name_to_handle_at newfstatat open openat openat2 pread64 preadv preadv2 pwrite64 pwritev pwritev2 read
readahead readdir readlink readlinkat readv removexattr rename renameat renameat2 rmdir sendfile setxattr splice stat statfs
statx symlink symlinkat sync sync_file_range sync_file_range2 syncfs tee truncate umask unlink unlinkat utime utimensat utimes
vmsplice write writev fanotify_mark`;
const waiting = `epoll_create epoll_create1 epoll_ctl epoll_ctl_old epoll_pwait epoll_pwait2 epoll_wait epoll_wait_old eventfd
eventfd2 io_cancel io_destroy io_getevents io_pgetevents io_setup io_submit pause pipe pipe2 poll ppoll pselect6 select
signalfd signalfd4 timerfd_create timerfd_gettime timerfd_settime`;
const memory = `brk get_mempolicy madvise map_shadow_stack mbind membarrier memfd_create memfd_secret mincore mlock mlock2
mlockall mmap mprotect mremap mseal msync munlock munlockall munmap pkey_alloc pkey_free pkey_mprotect remap_file_pages
set_mempolicy set_mempolicy_home_node`;
const processes = `alarm capget capset execve execveat exit exit_group fork futex futex_requeue futex_wait futex_waitv
futex_wake get_robust_list get_thread_area getcpu getegid geteuid getgid getgroups getitimer getpgid getpgrp getpid getppid
getpriority getrandom getresgid getresuid getrlimit getrusage getsid gettid getuid ioprio_get ioprio_set kill
landlock_add_rule landlock_create_ruleset landlock_restrict_self pidfd_getfd pidfd_open pidfd_send_signal prctl prlimit64
process_mrelease process_vm_readv process_vm_writev ptrace restart_syscall rseq rt_sigaction rt_sigpending rt_sigprocmask
rt_sigqueueinfo rt_sigreturn rt_sigsuspend rt_sigtimedwait rt_tgsigqueueinfo sched_get_priority_max sched_get_priority_min
sched_getaffinity sched_getattr sched_getparam sched_getscheduler sched_rr_get_interval sched_setaffinity sched_setattr
sched_setparam sched_setscheduler sched_yield seccomp set_robust_list set_thread_area set_tid_address setfsgid setfsuid setgid
setgroups setitimer setpgid setpriority setregid setresgid setresuid setreuid setrlimit setsid setuid sigaltstack sysinfo
tgkill times tkill uname vfork wait4 waitid arch_prctl modify_ldt`;
const talk = `accept accept4 bind connect getpeername getsockname getsockopt listen mq_getsetattr mq_notify mq_open
mq_timedreceive mq_timedsend mq_unlink msgctl msgget msgrcv msgsnd recvfrom recvmmsg recvmsg semctl semget semop semtimedop
sendmmsg sendmsg sendto setsockopt shmat shmctl shmdt shmget shutdown socketpair`;
const clocks = `adjtimex clock_adjtime clock_getres clock_gettime clock_nanosleep gettimeofday nanosleep time timer_create
timer_delete timer_getoverrun timer_gettime timer_settime`;
/** Additional calls of 32-bit binaries. */
const narrow = `_llseek _newselect arm_fadvise64_64 arm_sync_file_range breakpoint cacheflush chown32 clock_adjtime64
clock_getres_time64 clock_gettime64 clock_nanosleep_time64 fadvise64_64 fchown32 fcntl64 fstat64 fstatat64 fstatfs64
ftruncate64 futex_time64 getegid32 geteuid32 getgid32 getgroups32 getresgid32 getresuid32 getuid32 io_pgetevents_time64 ipc
lchown32 lstat64 mmap2 mq_timedreceive_time64 mq_timedsend_time64 ppoll_time64 pselect6_time64 recv recvmmsg_time64
rt_sigtimedwait_time64 sched_rr_get_interval_time64 semtimedop_time64 send sendfile64 set_tls setfsgid32 setfsuid32 setgid32
setgroups32 setregid32 setresgid32 setresuid32 setreuid32 setuid32 sigaction signal sigpending sigprocmask sigreturn
sigsuspend socketcall stat64 statfs64 timer_gettime64 timer_settime64 timerfd_gettime64 timerfd_settime64 truncate64
ugetrlimit utimensat_time64 waitpid`;

/** Stands for `sys_admin` in a user namespace, and enables only the calls that a builder of images needs. */
export const ownMounts = 'own_mounts';

/** The calls that each capability enables. */
const byCapability: Readonly<Record<string, string>> = {
  bpf: 'bpf',
  dac_read_search: 'open_by_handle_at',
  [ownMounts]: 'mount pivot_root sethostname umount umount2 unshare',
  perfmon: 'perf_event_open',
  sys_admin: `bpf fanotify_init fsconfig fsmount fsopen fspick mount mount_setattr move_mount open_tree perf_event_open
pivot_root quotactl quotactl_fd setdomainname sethostname setns syslog umount umount2 unshare`,
  sys_boot: 'reboot',
  sys_chroot: 'chroot',
  sys_module: 'delete_module finit_module init_module',
  sys_nice: 'migrate_pages move_pages',
  sys_pacct: 'acct',
  sys_ptrace: 'kcmp process_madvise',
  sys_rawio: 'ioperm iopl',
  sys_time: 'clock_settime clock_settime64 settimeofday stime',
  sys_tty_config: 'vhangup',
  syslog: 'syslog',
};

const always = names(files, waiting, memory, processes, talk, clocks, narrow);
/** The kernel keyring, kexec, swap, and calls with a history of vulnerabilities. */
const never =
  names(`add_key io_uring_enter io_uring_register io_uring_setup kexec_file_load kexec_load keyctl request_key
swapoff swapon userfaultfd`);

/** The system calls that a sandboxed task may make. */
export interface SyscallPolicy {
  /** Allowed with any arguments. */
  readonly allowed: readonly string[];
  /** Whether `clone` may create namespaces. */
  readonly makesNamespaces: boolean;
}

/** Returns the allowed system calls for a task with these capabilities. */
export function syscallPolicy(capabilities: readonly string[]): SyscallPolicy {
  const extra = names(...capabilities.map((name) => byCapability[name] ?? ''));
  return {
    allowed: [...always, ...extra],
    makesNamespaces: capabilities.includes('sys_admin') || capabilities.includes(ownMounts),
  };
}

/**
 * Returns the seccomp profile that the OCI runtime applies to a task's container: a short denylist that holds until
 * Serai's supervisor installs the full filter. The runtime recompiles its profile each time, and a full list would take
 * 0.1 s on a busy machine. Names unknown to an architecture are ignored.
 */
export function runtimeProfile(capabilities: readonly string[]): unknown {
  const allowed = new Set(syscallPolicy(capabilities).allowed);
  const forbidden = names(...Object.values(byCapability)).filter((name) => !allowed.has(name));
  return {
    defaultAction: 'SCMP_ACT_ALLOW',
    syscalls: [{ names: [...forbidden, ...never], action: 'SCMP_ACT_ERRNO', errnoRet: 1 }],
  };
}

function names(...lists: readonly string[]): string[] {
  return [...new Set(lists.join(' ').split(/\s+/).filter(Boolean))];
}
