// Apache Kafka's broker keys for TLS, SASL and authorization.
// config_def.h explains the rows.
DOHLE_KEY(authorizer_class_name, kString, "", kLow, kReadOnly, NotNull(), kHonoured, kPlain,
 "Set this to org.apache.kafka.metadata.authorizer.StandardAuthorizer to enforce ACLs. No other class is supported.")
DOHLE_KEY(principal_builder_class, kClass, "org.apache.kafka.common.security.authenticator.DefaultKafkaPrincipalBuilder", kMedium, kPerBroker, Any(), kRefused, kPlain,
 "Java principal classes cannot be loaded.")
DOHLE_KEY(security_providers, kString, kNull, kLow, kReadOnly, Any(), kAccepted, kPlain,
 "Java security providers. This setting has no effect.")
DOHLE_SETTING(delegation_token_secret_key, kPassword, kNull, kMedium, kReadOnly, Any(), kHonoured, kPlain,
 "The key that signs delegation tokens. All nodes need the same key. If it is not set, tokens are disabled.")
DOHLE_SETTING(delegation_token_expiry_check_interval_ms, kLong, "3600000", kLow, kReadOnly, AtLeast("1"), kHonoured, kPlain,
 "How often the broker checks for expired delegation tokens.")
DOHLE_SETTING(delegation_token_expiry_time_ms, kLong, "86400000", kMedium, kReadOnly, AtLeast("1"), kHonoured, kPlain,
 "How long a delegation token lasts before it must be renewed.")
DOHLE_SETTING(delegation_token_max_lifetime_ms, kLong, "604800000", kMedium, kReadOnly, AtLeast("1"), kHonoured, kPlain,
 "How long a delegation token can be renewed.")
DOHLE_KEY(sasl_client_callback_handler_class, kClass, kNull, kMedium, kReadOnly, Any(), kAccepted, kSaslClass,
 "The client-side SASL callback class.")
DOHLE_KEY(sasl_enabled_mechanisms, kList, "GSSAPI", kMedium, kPerBroker, ListOf("", kMayBeEmpty), kHonoured, kSaslListener,
 "The SASL mechanisms of SASL listeners.")
DOHLE_KEY(sasl_jaas_config, kPassword, kNull, kMedium, kPerBroker, Any(), kHonoured, kPlain,
 "The JAAS login of SASL connections.")
DOHLE_KEY(sasl_kerberos_kinit_cmd, kString, "/usr/bin/kinit", kMedium, kPerBroker, Any(), kAccepted, kPlain,
 "The path of kinit.")
DOHLE_KEY(sasl_kerberos_min_time_before_relogin, kLong, "60000", kMedium, kPerBroker, Any(), kHonoured, kKerberos,
 "The shortest time between two Kerberos logins.")
DOHLE_KEY(sasl_kerberos_principal_to_local_rules, kList, "DEFAULT", kMedium, kPerBroker, ListOf("", kMayBeEmpty), kHonoured, kKerberos,
 "How Kerberos principals become short names.")
DOHLE_KEY(sasl_kerberos_service_name, kString, kNull, kMedium, kPerBroker, Any(), kHonoured, kKerberos,
 "The Kerberos name that this service runs as.")
DOHLE_KEY(sasl_kerberos_ticket_renew_jitter, kDouble, "0.05", kMedium, kPerBroker, Any(), kHonoured, kKerberos,
 "The random jitter of the ticket renewal time.")
DOHLE_KEY(sasl_kerberos_ticket_renew_window_factor, kDouble, "0.8", kMedium, kPerBroker, Any(), kHonoured, kKerberos,
 "The fraction of a ticket's lifetime after which it is renewed.")
DOHLE_KEY(sasl_login_callback_handler_class, kClass, kNull, kMedium, kReadOnly, Any(), kAccepted, kSaslClass,
 "The SASL login callback class.")
DOHLE_KEY(sasl_login_class, kClass, kNull, kMedium, kReadOnly, Any(), kAccepted, kSaslClass,
 "The SASL login class.")
DOHLE_KEY(sasl_login_connect_timeout_ms, kInt, kNull, kLow, kReadOnly, Any(), kAccepted, kPlain,
 "How long a connection to the login provider may take.")
DOHLE_KEY(sasl_login_read_timeout_ms, kInt, kNull, kLow, kReadOnly, Any(), kAccepted, kPlain,
 "The read timeout for the login provider.")
DOHLE_KEY(sasl_login_refresh_buffer_seconds, kShort, "300", kMedium, kPerBroker, Any(), kAccepted, kPlain,
 "How long before its expiry a login is refreshed.")
DOHLE_KEY(sasl_login_refresh_min_period_seconds, kShort, "60", kMedium, kPerBroker, Any(), kAccepted, kPlain,
 "The shortest time between two refreshes of a login.")
DOHLE_KEY(sasl_login_refresh_window_factor, kDouble, "0.8", kMedium, kPerBroker, Any(), kAccepted, kPlain,
 "The fraction of a login's lifetime after which it is refreshed.")
DOHLE_KEY(sasl_login_refresh_window_jitter, kDouble, "0.05", kMedium, kPerBroker, Any(), kAccepted, kPlain,
 "The random jitter of the login refresh time.")
DOHLE_KEY(sasl_login_retry_backoff_max_ms, kLong, "10000", kLow, kReadOnly, Any(), kHonoured, kOauth,
 "The maximum backoff between login attempts.")
DOHLE_KEY(sasl_login_retry_backoff_ms, kLong, "100", kLow, kReadOnly, Any(), kHonoured, kOauth,
 "The initial backoff between login attempts.")
DOHLE_KEY(sasl_mechanism_controller_protocol, kString, "GSSAPI", kHigh, kReadOnly, Any(), kHonoured, kSaslListener,
 "The SASL mechanism for connections to controllers.")
DOHLE_KEY(sasl_mechanism_inter_broker_protocol, kString, "GSSAPI", kMedium, kPerBroker, Any(), kHonoured, kSaslListener,
 "The SASL mechanism for connections between brokers.")
DOHLE_KEY(sasl_oauthbearer_allow_unverified_audience, kBoolean, "false", kMedium, kReadOnly, Any(), kHonoured, kOauth,
 "Whether a listener without an expected audience may start. It then accepts tokens for every audience.")
DOHLE_KEY(sasl_oauthbearer_allow_unverified_issuer, kBoolean, "false", kMedium, kReadOnly, Any(), kHonoured, kOauth,
 "Whether a listener without an expected issuer may start. It then accepts tokens of every issuer.")
DOHLE_KEY(sasl_oauthbearer_assertion_algorithm, kString, "RS256", kMedium, kReadOnly, OneOfAnyCase("ES256,RS256"), kAccepted, kPlain,
 "The signature algorithm of OAuth assertions.")
DOHLE_KEY(sasl_oauthbearer_assertion_claim_aud, kString, kNull, kMedium, kReadOnly, Any(), kAccepted, kPlain,
 "The audience of OAuth assertions.")
DOHLE_KEY(sasl_oauthbearer_assertion_claim_exp_seconds, kInt, "300", kLow, kReadOnly, Between("0", "86400"), kAccepted, kPlain,
 "How long an OAuth assertion is valid.")
DOHLE_KEY(sasl_oauthbearer_assertion_claim_iss, kString, kNull, kMedium, kReadOnly, Any(), kAccepted, kPlain,
 "The issuer of OAuth assertions.")
DOHLE_KEY(sasl_oauthbearer_assertion_claim_jti_include, kBoolean, "false", kMedium, kReadOnly, Any(), kAccepted, kPlain,
 "Whether OAuth assertions carry an id.")
DOHLE_KEY(sasl_oauthbearer_assertion_claim_nbf_seconds, kInt, "60", kLow, kReadOnly, Between("0", "3600"), kAccepted, kPlain,
 "How far in the past an OAuth assertion begins to be valid.")
DOHLE_KEY(sasl_oauthbearer_assertion_claim_sub, kString, kNull, kMedium, kReadOnly, Any(), kAccepted, kPlain,
 "The subject of OAuth assertions.")
DOHLE_KEY(sasl_oauthbearer_assertion_file, kString, kNull, kMedium, kReadOnly, Any(), kAccepted, kPlain,
 "A file that contains a pregenerated OAuth assertion.")
DOHLE_KEY(sasl_oauthbearer_assertion_private_key_file, kString, kNull, kMedium, kReadOnly, Any(), kAccepted, kPlain,
 "The key that signs OAuth assertions.")
DOHLE_KEY(sasl_oauthbearer_assertion_private_key_passphrase, kPassword, kNull, kMedium, kReadOnly, Any(), kAccepted, kPlain,
 "The passphrase of the key that signs OAuth assertions.")
DOHLE_KEY(sasl_oauthbearer_assertion_template_file, kString, kNull, kMedium, kReadOnly, Any(), kAccepted, kPlain,
 "A template of OAuth assertions.")
DOHLE_KEY(sasl_oauthbearer_client_credentials_client_id, kString, kNull, kMedium, kReadOnly, Any(), kHonoured, kOauth,
 "The OAuth client id.")
DOHLE_KEY(sasl_oauthbearer_client_credentials_client_secret, kPassword, kNull, kMedium, kReadOnly, Any(), kHonoured, kOauth,
 "The OAuth client secret.")
DOHLE_KEY(sasl_oauthbearer_clock_skew_seconds, kInt, "30", kLow, kReadOnly, Any(), kHonoured, kOauth,
 "How much the clocks of issuer and broker may differ.")
DOHLE_KEY(sasl_oauthbearer_expected_audience, kList, "", kHigh, kReadOnly, ListOf("", kMayBeEmpty), kHonoured, kOauth,
 "The expected audiences of an OAuth token.")
DOHLE_KEY(sasl_oauthbearer_expected_issuer, kString, kNull, kHigh, kReadOnly, Any(), kHonoured, kOauth,
 "The issuer that an OAuth token must name.")
DOHLE_KEY(sasl_oauthbearer_jwks_endpoint_refresh_ms, kLong, "3600000", kLow, kReadOnly, Any(), kHonoured, kOauth,
 "How often the issuer's keys are fetched.")
DOHLE_KEY(sasl_oauthbearer_jwks_endpoint_retry_backoff_max_ms, kLong, "10000", kLow, kReadOnly, Any(), kHonoured, kOauth,
 "The maximum backoff between attempts to fetch the issuer's keys.")
DOHLE_KEY(sasl_oauthbearer_jwks_endpoint_retry_backoff_ms, kLong, "100", kLow, kReadOnly, Any(), kHonoured, kOauth,
 "The initial backoff between attempts to fetch the issuer's keys.")
DOHLE_KEY(sasl_oauthbearer_jwks_endpoint_url, kString, kNull, kMedium, kReadOnly, Any(), kHonoured, kOauth,
 "The URL of the issuer's keys.")
DOHLE_KEY(sasl_oauthbearer_jwt_retriever_class, kClass, "org.apache.kafka.common.security.oauthbearer.DefaultJwtRetriever", kMedium, kReadOnly, Any(), kHonoured, kOauth,
 "The Java class that obtains tokens.")
DOHLE_KEY(sasl_oauthbearer_jwt_validator_class, kClass, "org.apache.kafka.common.security.oauthbearer.DefaultJwtValidator", kMedium, kReadOnly, Any(), kHonoured, kOauth,
 "The Java class that checks tokens.")
DOHLE_KEY(sasl_oauthbearer_scope, kString, kNull, kMedium, kReadOnly, Any(), kHonoured, kOauth,
 "The OAuth scope to request.")
DOHLE_KEY(sasl_oauthbearer_scope_claim_name, kString, "scope", kLow, kReadOnly, Any(), kHonoured, kOauth,
 "The claim that holds the scope.")
DOHLE_KEY(sasl_oauthbearer_sub_claim_name, kString, "sub", kLow, kReadOnly, Any(), kHonoured, kOauth,
 "The claim that holds the subject.")
DOHLE_KEY(sasl_oauthbearer_token_endpoint_url, kString, kNull, kMedium, kReadOnly, Any(), kHonoured, kOauth,
 "The URL of the OAuth token endpoint.")
DOHLE_KEY(sasl_server_callback_handler_class, kClass, kNull, kMedium, kReadOnly, Any(), kHonoured, kSaslClass,
 "The server-side SASL callback class.")
DOHLE_KEY(sasl_server_max_receive_size, kInt, "524288", kMedium, kReadOnly, Any(), kHonoured, kSaslListener,
 "The maximum size of a request before a client is authenticated. A value above 49152 counts as 49152.")
DOHLE_KEY(ssl_allow_dn_changes, kBoolean, "false", kLow, kReadOnly, Any(), kHonoured, kPlain,
 "Whether a new certificate may name another subject.")
DOHLE_KEY(ssl_allow_san_changes, kBoolean, "false", kLow, kReadOnly, Any(), kHonoured, kPlain,
 "Whether a new certificate may lose alternative names.")
DOHLE_KEY(ssl_cipher_suites, kList, "", kMedium, kPerBroker, ListOf("", kMayBeEmpty), kHonoured, kPlain,
 "The cipher suites of TLS listeners.")
DOHLE_KEY(ssl_client_auth, kString, "none", kMedium, kPerBroker, OneOf("required,requested,none"), kHonoured, kPlain,
 "Whether clients must present a certificate.")
DOHLE_KEY(ssl_enabled_protocols, kList, "TLSv1.2,TLSv1.3", kMedium, kPerBroker, ListOf("", kMayBeEmpty), kHonoured, kPlain,
 "The enabled TLS versions.")
DOHLE_KEY(ssl_endpoint_identification_algorithm, kString, "https", kLow, kPerBroker, Any(), kHonoured, kPlain,
 "How the name of a peer is checked.")
DOHLE_KEY(ssl_engine_factory_class, kClass, kNull, kLow, kPerBroker, Any(), kHonoured, kPlain,
 "The Java class that creates TLS engines. A TLS listener cannot start with a class other than the default one.")
DOHLE_KEY(ssl_key_password, kPassword, kNull, kMedium, kPerBroker, Any(), kHonoured, kKeyStore,
 "The password of the private key.")
DOHLE_KEY(ssl_keymanager_algorithm, kString, "SunX509", kMedium, kPerBroker, Any(), kAccepted, kPlain,
 "The Java key manager.")
DOHLE_KEY(ssl_keystore_certificate_chain, kPassword, kNull, kMedium, kPerBroker, Any(), kHonoured, kKeyStore,
 "The certificate chain in PEM format.")
DOHLE_KEY(ssl_keystore_key, kPassword, kNull, kMedium, kPerBroker, Any(), kHonoured, kKeyStore,
 "The private key in PEM format.")
DOHLE_KEY(ssl_keystore_location, kString, kNull, kMedium, kPerBroker, Any(), kHonoured, kKeyStore,
 "The path of the key store.")
DOHLE_KEY(ssl_keystore_password, kPassword, kNull, kMedium, kPerBroker, Any(), kHonoured, kKeyStore,
 "The password of the key store.")
DOHLE_KEY(ssl_keystore_type, kString, "JKS", kMedium, kPerBroker, Any(), kHonoured, kKeyStore,
 "The file format of the key store.")
DOHLE_KEY(ssl_principal_mapping_rules, kString, "DEFAULT", kLow, kReadOnly, Any(), kHonoured, kPlain,
 "How certificate subjects become short names.")
DOHLE_KEY(ssl_protocol, kString, "TLSv1.3", kMedium, kPerBroker, Any(), kAccepted, kPlain,
 "The name of the Java TLS context. It has no effect, because ssl.enabled.protocols selects the versions.")
DOHLE_KEY(ssl_provider, kString, kNull, kMedium, kPerBroker, Any(), kAccepted, kPlain,
 "The Java TLS provider.")
DOHLE_KEY(ssl_secure_random_implementation, kString, kNull, kLow, kPerBroker, Any(), kAccepted, kPlain,
 "The Java source of random numbers.")
DOHLE_KEY(ssl_trustmanager_algorithm, kString, "PKIX", kMedium, kPerBroker, Any(), kAccepted, kPlain,
 "The Java trust manager.")
DOHLE_KEY(ssl_truststore_certificates, kPassword, kNull, kMedium, kPerBroker, Any(), kHonoured, kKeyStore,
 "The trusted certificates in PEM format.")
DOHLE_KEY(ssl_truststore_location, kString, kNull, kMedium, kPerBroker, Any(), kHonoured, kKeyStore,
 "The file that holds the trusted certificates.")
DOHLE_KEY(ssl_truststore_password, kPassword, kNull, kMedium, kPerBroker, Any(), kHonoured, kKeyStore,
 "The password of the trust store.")
DOHLE_KEY(ssl_truststore_type, kString, "JKS", kMedium, kPerBroker, Any(), kHonoured, kKeyStore,
 "The file format of the trust store.")
