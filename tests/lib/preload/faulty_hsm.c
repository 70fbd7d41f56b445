/* SPDX-License-Identifier: Apache-2.0 */
/*
 * faulty_hsm.c — SoftHSM with faults. A file in the folder $HSM_FAULTS turns one on: "hung-C_Sign", "down-C_Login",
 * "garbled", or "lost", after which all calls fail until the library is initialized again. Each signature appends a
 * byte to the file "signatures", and each call that hangs to "waiting".
 */
#include <dlfcn.h>
#include <fcntl.h>
#include <limits.h>
#include <p11-kit/pkcs11.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

static CK_FUNCTION_LIST *real, own;

static const char *path_of(const char *prefix, const char *name)
{
    static _Thread_local char path[PATH_MAX];
    snprintf(path, sizeof path, "%s/%s%s", getenv("HSM_FAULTS"), prefix, name);
    return path;
}

static bool is_on(const char *prefix, const char *name)
{
    return access(path_of(prefix, name), F_OK) == 0;
}

static void count(const char *name)
{
    int file = open(path_of("", name), O_WRONLY | O_APPEND | O_CREAT | O_CLOEXEC, 0600);
    (void)!write(file, ".", 1);
    close(file);
}

static CK_RV fault_of(const char *call)
{
    if (is_on("hung-", call))
        count("waiting");
    while (is_on("hung-", call))
        usleep(10000);
    return is_on("down-", call) ? CKR_DEVICE_ERROR : is_on("", "lost") ? CKR_SESSION_HANDLE_INVALID : CKR_OK;
}

#define FAULTY(name, parameters, ...)                                                                                  \
    static CK_RV faulty_##name parameters                                                                              \
    {                                                                                                                  \
        CK_RV rv = fault_of(#name);                                                                                    \
        return rv != CKR_OK ? rv : real->name(__VA_ARGS__);                                                            \
    }

FAULTY(C_GetSlotList, (CK_BBOOL present, CK_SLOT_ID *slots, CK_ULONG *n), present, slots, n)
FAULTY(C_OpenSession, (CK_SLOT_ID slot, CK_FLAGS flags, void *arg, CK_NOTIFY notify, CK_SESSION_HANDLE *ret), slot,
       flags, arg, notify, ret)
FAULTY(C_Login, (CK_SESSION_HANDLE session, CK_USER_TYPE user, CK_BYTE *pin, CK_ULONG len), session, user, pin, len)
FAULTY(C_FindObjectsInit, (CK_SESSION_HANDLE session, CK_ATTRIBUTE *wanted, CK_ULONG n), session, wanted, n)
FAULTY(C_GetAttributeValue, (CK_SESSION_HANDLE session, CK_OBJECT_HANDLE object, CK_ATTRIBUTE *wanted, CK_ULONG n),
       session, object, wanted, n)

static CK_RV initialize(void *args)
{
    unlink(path_of("", "lost"));
    CK_RV rv = fault_of("C_Initialize");
    return rv != CKR_OK ? rv : real->C_Initialize(args);
}

static CK_RV sign(CK_SESSION_HANDLE session, CK_BYTE *data, CK_ULONG len, CK_BYTE *signature, CK_ULONG *size)
{
    CK_RV rv = fault_of("C_Sign");
    if (rv == CKR_OK)
        rv = real->C_Sign(session, data, len, signature, size);
    if (rv == CKR_OK)
        count("signatures");
    if (rv == CKR_OK && is_on("", "garbled"))
        signature[*size - 1] ^= 1;
    return rv;
}

__attribute__((constructor)) static void wrap_softhsm(void)
{
    void *library = dlopen("/usr/lib/softhsm/libsofthsm2.so", RTLD_NOW);
    if (library == NULL || ((CK_C_GetFunctionList)dlsym(library, "C_GetFunctionList"))(&real) != CKR_OK)
        abort();
    own = *real;
    own.C_Initialize = initialize;
    own.C_GetSlotList = faulty_C_GetSlotList;
    own.C_OpenSession = faulty_C_OpenSession;
    own.C_Login = faulty_C_Login;
    own.C_FindObjectsInit = faulty_C_FindObjectsInit;
    own.C_GetAttributeValue = faulty_C_GetAttributeValue;
    own.C_Sign = sign;
}

CK_RV C_GetFunctionList(CK_FUNCTION_LIST **ret)
{
    *ret = &own;
    return CKR_OK;
}
