#include "storage/win32/security_win32.h"

#include <sddl.h>

#include <algorithm>
#include <cstdlib>

namespace syncline::win32 {
namespace {

// Returns the TokenUser or the TokenOwner of this process. Both structures begin with the SID.
template <TOKEN_INFORMATION_CLASS kind>
PSID process_sid() {
  alignas(TOKEN_USER) static char buffer[sizeof(TOKEN_USER) + SECURITY_MAX_SID_SIZE];
  static const PSID sid = [] {
    HANDLE token = nullptr;
    DWORD size = 0;
    if (!::OpenProcessToken(::GetCurrentProcess(), TOKEN_QUERY, &token) ||
        !::GetTokenInformation(Handle(token).get(), kind, buffer, sizeof buffer, &size))
      std::abort();
    return reinterpret_cast<TOKEN_OWNER*>(+buffer)->Owner;
  }();
  return sid;
}

bool is_trusted(PSID sid) {
  return ::IsWellKnownSid(sid, WinLocalSystemSid) ||
         ::IsWellKnownSid(sid, WinBuiltinAdministratorsSid) ||
         ::EqualSid(sid, process_sid<TokenUser>());
}

bool is_everybody(PSID sid) {
  return ::IsWellKnownSid(sid, WinWorldSid) || ::IsWellKnownSid(sid, WinBuiltinUsersSid) ||
         ::IsWellKnownSid(sid, WinAuthenticatedUserSid);
}

// An administrator's own account gets no entry: programs that are not elevated run under it, too.
PSECURITY_DESCRIPTOR make_private_descriptor() {
  std::wstring text = L"D:PAI(A;OICI;FA;;;SY)(A;OICI;FA;;;BA)";
  if (is_administrator()) {
    text.insert(0, L"O:BA");
  } else if (wchar_t* user = nullptr; ::ConvertSidToStringSidW(process_sid<TokenUser>(), &user)) {
    text.append(L"(A;OICI;FA;;;").append(user).append(L")");
    ::LocalFree(user);
  }
  PSECURITY_DESCRIPTOR descriptor = nullptr;
  if (!::ConvertStringSecurityDescriptorToSecurityDescriptorW(text.c_str(), SDDL_REVISION_1,
                                                              &descriptor, nullptr))
    std::abort();
  return descriptor;
}

}  // namespace

bool is_administrator() {
  alignas(SID) char group[SECURITY_MAX_SID_SIZE];
  DWORD size = sizeof group;
  BOOL member = FALSE;
  return ::CreateWellKnownSid(WinBuiltinAdministratorsSid, nullptr, group, &size) &&
         ::CheckTokenMembership(nullptr, group, &member) && member;
}

SECURITY_ATTRIBUTES* private_security() {
  static SECURITY_ATTRIBUTES attributes{sizeof attributes, make_private_descriptor(), FALSE};
  return &attributes;
}

bool make_private(HANDLE object) {
  return ::SetKernelObjectSecurity(object, DACL_SECURITY_INFORMATION,
                                   private_security()->lpSecurityDescriptor);
}

Security::Security(HANDLE object) {
  constexpr SECURITY_INFORMATION parts =
      OWNER_SECURITY_INFORMATION | GROUP_SECURITY_INFORMATION | DACL_SECURITY_INFORMATION;
  for (DWORD size = 1024; size > bytes_.size();) {
    bytes_.resize(size);
    if (::GetKernelObjectSecurity(object, parts, descriptor(), size, &size)) return;
  }
  bytes_.clear();
}

bool Security::read_entries(std::vector<ACCESS_ALLOWED_ACE*>& entries) const {
  BOOL present = FALSE, defaulted = FALSE;
  ACL* acl = nullptr;
  if (!::GetSecurityDescriptorDacl(descriptor(), &present, &acl, &defaulted) || !present || !acl)
    return false;
  for (DWORD i = 0; i < acl->AceCount; ++i) {
    if (void* entry = nullptr; ::GetAce(acl, i, &entry))
      entries.push_back(static_cast<ACCESS_ALLOWED_ACE*>(entry));
  }
  return true;
}

bool Security::has_trusted_owner() const {
  PSID owner = nullptr;
  BOOL defaulted = FALSE;
  return !bytes_.empty() && ::GetSecurityDescriptorOwner(descriptor(), &owner, &defaulted) &&
         owner && (is_trusted(owner) || ::EqualSid(owner, process_sid<TokenOwner>()));
}

bool Security::is_private() const {
  const auto is_harmless = [](ACCESS_ALLOWED_ACE* entry) {
    return entry->Header.AceType == ACCESS_DENIED_ACE_TYPE ||
           (entry->Header.AceType == ACCESS_ALLOWED_ACE_TYPE && is_trusted(&entry->SidStart));
  };
  std::vector<ACCESS_ALLOWED_ACE*> entries;
  return has_trusted_owner() && read_entries(entries) && std::ranges::all_of(entries, is_harmless);
}

bool Security::lets_all_read() const {
  if (bytes_.empty()) return false;
  std::vector<ACCESS_ALLOWED_ACE*> entries;
  bool allowed = !read_entries(entries);
  for (ACCESS_ALLOWED_ACE* entry : entries) {
    if ((entry->Mask & FILE_READ_DATA) == 0 || (entry->Header.AceFlags & INHERIT_ONLY_ACE) != 0)
      continue;
    if (entry->Header.AceType != ACCESS_ALLOWED_ACE_TYPE) return false;
    allowed = allowed || is_everybody(&entry->SidStart);
  }
  return allowed;
}

bool Security::apply_below(const Security& directory, HANDLE object, bool is_directory) const {
  if (bytes_.empty() || directory.bytes_.empty()) {
    ::SetLastError(ERROR_INVALID_SECURITY_DESCR);
    return false;
  }
  GENERIC_MAPPING mapping{FILE_GENERIC_READ, FILE_GENERIC_WRITE, FILE_GENERIC_EXECUTE,
                          FILE_ALL_ACCESS};
  constexpr ULONG flags = SEF_DACL_AUTO_INHERIT | SEF_AVOID_OWNER_CHECK | SEF_AVOID_PRIVILEGE_CHECK;
  PSECURITY_DESCRIPTOR merged = nullptr;
  if (!::CreatePrivateObjectSecurityEx(directory.descriptor(), descriptor(), &merged, nullptr,
                                       is_directory, flags, nullptr, &mapping))
    return false;
  // Without this bit the system forgets that the ACL follows later changes of the directory's.
  ::SetSecurityDescriptorControl(merged, SE_DACL_AUTO_INHERIT_REQ, SE_DACL_AUTO_INHERIT_REQ);
  const bool done = ::SetKernelObjectSecurity(object, DACL_SECURITY_INFORMATION, merged);
  const DWORD error = ::GetLastError();
  ::DestroyPrivateObjectSecurity(&merged);
  ::SetLastError(error);
  return done;
}

}  // namespace syncline::win32
