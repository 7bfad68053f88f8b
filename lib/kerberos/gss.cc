#include "lib/kerberos/gss.h"

#include <gssapi/gssapi.h>
#include <gssapi/gssapi_ext.h>
#include <gssapi/gssapi_krb5.h>
#include <krb5.h>
#include <profile.h>

#include <algorithm>
#include <utility>
#include <vector>

#include "absl/cleanup/cleanup.h"
#include "absl/strings/ascii.h"

namespace dohle::kerberos {
namespace {

constexpr int kDefaultClockSkewSeconds = 300;

StatusCode CodeOfKerberosError(krb5_error_code error) {
  constexpr krb5_error_code kTransient[] = {KRB5KDC_ERR_CLIENT_NOTYET, KRB5KRB_AP_ERR_TKT_NYV,
                                            KRB5_KDC_UNREACH, KRB5_REALM_CANT_RESOLVE,
                                            KRB5KDC_ERR_SVC_UNAVAILABLE};
  return std::ranges::count(kTransient, error) > 0 ? StatusCode::kUnavailable : StatusCode::kUnauthenticated;
}

// Owns an object of the GSS-API.
template <typename T, OM_uint32 (*Release)(OM_uint32*, T*)>
struct GssOwned {
  GssOwned() = default;
  GssOwned(const GssOwned&) = delete;
  ~GssOwned() {
    OM_uint32 minor = 0;
    Release(&minor, &value);
  }
  T value{};
};
using GssBuffer = GssOwned<gss_buffer_desc, gss_release_buffer>;
using GssName = GssOwned<gss_name_t, gss_release_name>;
using GssCredential = GssOwned<gss_cred_id_t, gss_release_cred>;

std::string TextOf(const GssBuffer& buffer) {
  if (buffer.value.length == 0) return "";
  return {static_cast<const char*>(buffer.value.value), buffer.value.length};
}

gss_buffer_desc BufferOf(std::string_view bytes) { return {bytes.size(), const_cast<char*>(bytes.data())}; }

Status GssError(OM_uint32 major, OM_uint32 minor) {
  const auto describe = [](OM_uint32 code, int kind) {
    OM_uint32 ignored = 0;
    OM_uint32 position = 0;
    GssBuffer text;
    gss_display_status(&ignored, code, kind, GSS_C_NO_OID, &position, &text.value);
    return TextOf(text);
  };
  const bool has_detail = minor != 0 && GSS_ROUTINE_ERROR(major) != GSS_S_DEFECTIVE_TOKEN;
  return MakeStatus(CodeOfKerberosError(static_cast<krb5_error_code>(minor)), "{}",
                    has_detail ? describe(minor, GSS_C_MECH_CODE) : describe(major, GSS_C_GSS_CODE));
}

Status ImportPrincipal(std::string_view principal, GssName& name) {
  OM_uint32 minor = 0;
  gss_buffer_desc text = BufferOf(principal);
  const OM_uint32 major = gss_import_name(&minor, &text, GSS_KRB5_NT_PRINCIPAL_NAME, &name.value);
  return major == GSS_S_COMPLETE ? OkStatus() : GssError(major, minor);
}

Status AcquireCredential(gss_name_t name, gss_cred_usage_t usage,
                         std::vector<gss_key_value_element_desc> store, GssCredential& credential) {
  OM_uint32 minor = 0;
  const gss_key_value_set_desc set = {static_cast<OM_uint32>(store.size()), store.data()};
  const OM_uint32 major = gss_acquire_cred_from(&minor, name, GSS_C_INDEFINITE, gss_mech_set_krb5, usage,
                                                &set, &credential.value, nullptr, nullptr);
  return major == GSS_S_COMPLETE ? OkStatus() : GssError(major, minor);
}

}  // namespace

// Owns a context of the Kerberos library, and the objects that have been opened in it.
struct Krb5Session {
  Krb5Session() = default;
  Krb5Session(const Krb5Session&) = delete;
  ~Krb5Session() {
    if (context == nullptr) return;
    if (cache != nullptr) krb5_cc_destroy(context, cache);
    if (keys != nullptr) krb5_kt_close(context, keys);
    krb5_free_principal(context, principal);
    krb5_free_context(context);
  }

  Status Check(krb5_error_code error) const {
    if (error == 0) return OkStatus();
    const char* message = krb5_get_error_message(context, error);
    Status status = MakeStatus(CodeOfKerberosError(error), "{}", message);
    krb5_free_error_message(context, message);
    return status;
  }

  Status Open() { return Check(krb5_init_context(&context)); }

  Status Open(const Keytab& keytab) {
    DOHLE_RETURN_IF_ERROR(Open());
    DOHLE_RETURN_IF_ERROR(Check(krb5_parse_name(context, keytab.principal.c_str(), &principal)));
    return Check(keytab.path.empty() ? krb5_kt_default(context, &keys)
                                     : krb5_kt_resolve(context, keytab.path.c_str(), &keys));
  }

  krb5_context context = nullptr;
  krb5_principal principal = nullptr;
  krb5_keytab keys = nullptr;
  krb5_ccache cache = nullptr;
};

namespace {

// Returns the realm that the section domain_realm of krb5.conf assigns to `host`, or else `fallback`.
StatusOr<std::string> RealmOfHost(const std::string& host, const std::string& fallback) {
  Krb5Session session;
  DOHLE_RETURN_IF_ERROR(session.Open());
  char** realms = nullptr;
  DOHLE_RETURN_IF_ERROR(session.Check(krb5_get_host_realm(session.context, host.c_str(), &realms)));
  std::string realm = realms[0] == nullptr || *realms[0] == '\0' ? fallback : std::string(realms[0]);
  krb5_free_host_realm(session.context, realms);
  return realm;
}

}  // namespace

StatusOr<RealmSettings> CheckKeytab(const Keytab& keytab) {
  Krb5Session session;
  DOHLE_RETURN_IF_ERROR(session.Open(keytab));
  krb5_keytab_entry entry{};
  DOHLE_RETURN_IF_ERROR(
      session.Check(krb5_kt_get_entry(session.context, session.keys, session.principal, 0, 0, &entry)));
  krb5_free_keytab_entry_contents(session.context, &entry);
  RealmSettings settings;
  if (char* realm = nullptr; krb5_get_default_realm(session.context, &realm) == 0) {
    settings.default_realm = realm;
    krb5_free_default_realm(session.context, realm);
  }
  profile_t profile = nullptr;
  DOHLE_RETURN_IF_ERROR(session.Check(krb5_get_profile(session.context, &profile)));
  int seconds = 0;
  profile_get_integer(profile, "libdefaults", "clockskew", nullptr, kDefaultClockSkewSeconds, &seconds);
  profile_release(profile);
  settings.max_clock_skew = absl::Seconds(std::max(seconds, kDefaultClockSkewSeconds));
  return settings;
}

struct TicketCache::Handles {
  Krb5Session session;
};

TicketCache::TicketCache() : handles_(std::make_unique<Handles>()) {}
TicketCache::~TicketCache() = default;

StatusOr<std::shared_ptr<const TicketCache>> TicketCache::LogIn(const Keytab& keytab) {
  auto tickets = std::make_shared<TicketCache>();
  Krb5Session& session = tickets->handles_->session;
  DOHLE_RETURN_IF_ERROR(session.Open(keytab));
  DOHLE_RETURN_IF_ERROR(
      session.Check(krb5_cc_new_unique(session.context, "MEMORY", nullptr, &session.cache)));
  krb5_get_init_creds_opt* options = nullptr;
  DOHLE_RETURN_IF_ERROR(session.Check(krb5_get_init_creds_opt_alloc(session.context, &options)));
  const absl::Cleanup free_options = [&] { krb5_get_init_creds_opt_free(session.context, options); };
  DOHLE_RETURN_IF_ERROR(
      session.Check(krb5_get_init_creds_opt_set_out_ccache(session.context, options, session.cache)));
  krb5_creds ticket{};
  DOHLE_RETURN_IF_ERROR(session.Check(krb5_get_init_creds_keytab(session.context, &ticket, session.principal,
                                                                 session.keys, 0, nullptr, options)));
  // Kerberos timestamps are unsigned, so that they work after 2038.
  tickets->lifetime_ = absl::Seconds(static_cast<uint32_t>(ticket.times.endtime) -
                                     static_cast<uint32_t>(ticket.times.authtime));
  tickets->realm_.assign(ticket.client->realm.data, ticket.client->realm.length);
  krb5_free_cred_contents(session.context, &ticket);
  tickets->name_ = std::string("MEMORY:") + krb5_cc_get_name(session.context, session.cache);
  return std::shared_ptr<const TicketCache>(std::move(tickets));
}

SecurityContext::~SecurityContext() {
  OM_uint32 minor = 0;
  if (context_ != nullptr) gss_delete_sec_context(&minor, &context_, GSS_C_NO_BUFFER);
}

StatusOr<SecurityContext::Accepted> SecurityContext::Accept(const Keytab& keytab, std::string_view token) {
  // Without a name, the library would accept tickets for the other services in the keytab too.
  GssName own_name;
  DOHLE_RETURN_IF_ERROR(ImportPrincipal(keytab.principal, own_name));
  std::vector<gss_key_value_element_desc> store = {{"rcache", "none:"}};
  if (!keytab.path.empty()) store.push_back({"keytab", keytab.path.c_str()});
  GssCredential credential;
  if (const Status read = AcquireCredential(own_name.value, GSS_C_ACCEPT, store, credential); !read.ok())
    return UnavailableError("the keytab cannot be used: {}", Message(read));
  OM_uint32 minor = 0;
  OM_uint32 flags = 0;
  gss_buffer_desc input = BufferOf(token);
  GssName client;
  GssBuffer reply;
  OM_uint32 major =
      gss_accept_sec_context(&minor, &context_, credential.value, &input, GSS_C_NO_CHANNEL_BINDINGS,
                             &client.value, nullptr, &reply.value, &flags, nullptr, nullptr);
  if (major != GSS_S_COMPLETE) return GssError(major, minor);
  GssBuffer name;
  major = gss_display_name(&minor, client.value, &name.value, nullptr);
  if (major != GSS_S_COMPLETE) return GssError(major, minor);
  Accepted accepted{TextOf(name), TextOf(reply)};
  if ((flags & GSS_C_ANON_FLAG) != 0 || accepted.client.starts_with("WELLKNOWN/ANONYMOUS@"))
    return absl::UnauthenticatedError("the ticket is anonymous");
  return accepted;
}

StatusOr<std::string> SecurityContext::Initiate(std::shared_ptr<const TicketCache> tickets,
                                                const std::string& service, const std::string& host) {
  if (host.find_first_of("/@\\") != std::string::npos)
    return absl::UnauthenticatedError("the host name cannot be part of a principal");
  tickets_ = std::move(tickets);
  std::string instance = absl::AsciiStrToLower(host);
  if (instance.ends_with('.')) instance.pop_back();
  DOHLE_ASSIGN_OR_RETURN(const std::string realm, RealmOfHost(instance, tickets_->realm()));
  server_ = service + "/" + instance + "@" + realm;
  return StepAsClient("");
}

Status SecurityContext::VerifyServer(std::string_view reply) {
  if (reply.empty()) return absl::UnauthenticatedError("the server has not proved its identity");
  return StepAsClient(reply).status();
}

StatusOr<std::string> SecurityContext::StepAsClient(std::string_view input) {
  GssName server;
  DOHLE_RETURN_IF_ERROR(ImportPrincipal(server_, server));
  // An empty client keytab keeps the library from logging in with the default one.
  GssCredential credential;
  DOHLE_RETURN_IF_ERROR(AcquireCredential(
      GSS_C_NO_NAME, GSS_C_INITIATE,
      {{"ccache", tickets_->name().c_str()}, {"client_keytab", "MEMORY:empty"}}, credential));
  OM_uint32 minor = 0;
  gss_buffer_desc buffer = BufferOf(input);
  GssBuffer output;
  const OM_uint32 major = gss_init_sec_context(
      &minor, credential.value, &context_, server.value, gss_mech_krb5, GSS_C_MUTUAL_FLAG | GSS_C_INTEG_FLAG,
      GSS_C_INDEFINITE, GSS_C_NO_CHANNEL_BINDINGS, &buffer, nullptr, &output.value, nullptr, nullptr);
  if (major != (input.empty() ? GSS_S_CONTINUE_NEEDED : GSS_S_COMPLETE)) return GssError(major, minor);
  return TextOf(output);
}

StatusOr<std::string> SecurityContext::Wrap(std::string_view message) {
  OM_uint32 minor = 0;
  gss_buffer_desc input = BufferOf(message);
  GssBuffer output;
  const OM_uint32 major = gss_wrap(&minor, context_, 0, GSS_C_QOP_DEFAULT, &input, nullptr, &output.value);
  if (major != GSS_S_COMPLETE) return GssError(major, minor);
  return TextOf(output);
}

StatusOr<std::string> SecurityContext::Unwrap(std::string_view token) {
  OM_uint32 minor = 0;
  std::string copy(token);  // The library may decrypt in place.
  gss_buffer_desc input = BufferOf(copy);
  GssBuffer output;
  const OM_uint32 major = gss_unwrap(&minor, context_, &input, &output.value, nullptr, nullptr);
  if (GSS_ERROR(major) != 0) return GssError(major, minor);
  return TextOf(output);
}

}  // namespace dohle::kerberos
