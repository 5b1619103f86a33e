/// A change of users or roles, or a login.
package enum AuthCommand: Equatable, Sendable {
    case enable
    case disable
    case authenticate(InternalAuthenticateRequest)
    case userAdd(AuthUserAddRequest)
    case userDelete(AuthUserDeleteRequest)
    case userChangePassword(AuthUserChangePasswordRequest)
    case userGrantRole(AuthUserGrantRoleRequest)
    case userRevokeRole(AuthUserRevokeRoleRequest)
    case roleAdd(AuthRoleAddRequest)
    case roleDelete(AuthRoleDeleteRequest)
    case roleGrantPermission(AuthRoleGrantPermissionRequest)
    case roleRevokePermission(AuthRoleRevokePermissionRequest)

    /// Passes the fields that a `V3Entry` has for these commands.
    static func describe(_ command: inout AuthCommand?, to fields: inout FieldCoder) {
        fields.field(1000, "auth_enable", choice: &command, { (_: EmptyMessage) in .enable }) {
            $0 == .enable ? EmptyMessage() : nil
        }
        fields.field(1011, "auth_disable", choice: &command, { (_: EmptyMessage) in .disable }) {
            $0 == .disable ? EmptyMessage() : nil
        }
        fields.field(1012, "authenticate", choice: &command, AuthCommand.authenticate) {
            if case .authenticate(let value)? = $0 { value } else { nil }
        }
        fields.field(1100, "auth_user_add", choice: &command, AuthCommand.userAdd) {
            if case .userAdd(let value)? = $0 { value } else { nil }
        }
        fields.field(1101, "auth_user_delete", choice: &command, AuthCommand.userDelete) {
            if case .userDelete(let value)? = $0 { value } else { nil }
        }
        fields.field(
            1103, "auth_user_change_password", choice: &command, AuthCommand.userChangePassword
        ) {
            if case .userChangePassword(let value)? = $0 { value } else { nil }
        }
        fields.field(1104, "auth_user_grant_role", choice: &command, AuthCommand.userGrantRole) {
            if case .userGrantRole(let value)? = $0 { value } else { nil }
        }
        fields.field(1105, "auth_user_revoke_role", choice: &command, AuthCommand.userRevokeRole) {
            if case .userRevokeRole(let value)? = $0 { value } else { nil }
        }
        fields.field(1200, "auth_role_add", choice: &command, AuthCommand.roleAdd) {
            if case .roleAdd(let value)? = $0 { value } else { nil }
        }
        fields.field(1201, "auth_role_delete", choice: &command, AuthCommand.roleDelete) {
            if case .roleDelete(let value)? = $0 { value } else { nil }
        }
        fields.field(
            1203, "auth_role_grant_permission", choice: &command, AuthCommand.roleGrantPermission
        ) {
            if case .roleGrantPermission(let value)? = $0 { value } else { nil }
        }
        fields.field(
            1204, "auth_role_revoke_permission", choice: &command, AuthCommand.roleRevokePermission
        ) {
            if case .roleRevokePermission(let value)? = $0 { value } else { nil }
        }
    }
}
